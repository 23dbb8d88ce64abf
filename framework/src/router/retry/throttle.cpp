#include "router/retry/throttle.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::retry {

namespace {

constexpr double accepts_factor = 2;  // K
constexpr double min_requests = 20;
constexpr duration time_constant = 500ms;
constexpr duration decay_step = 100ms;  // to avoid computing an exponential for each call

/// The weight that remains of a count after this time.
double weight_after(duration time) {
  return time < decay_step ? 1 : std::exp(-to_seconds(time) / to_seconds(time_constant));
}

}  // namespace

throttle::counts& throttle::decayed(rpc::criticality criticality, time_point now) {
  if (now - decayed_at_ >= decay_step) {
    const double weight = weight_after(now - decayed_at_);
    for (counts& each : by_criticality_) {
      each.accepts *= weight;
      each.requests = now < each.active_until ? each.requests * weight : each.accepts;
    }
    decayed_at_ = now;
  }
  return by_criticality_[static_cast<std::size_t>(criticality)];
}

void throttle::sent(rpc::criticality criticality, time_point now) {
  counts& current = decayed(criticality, now);
  current.requests += 1;
  current.accepts += 1;
}

void throttle::refused(rpc::criticality criticality, time_point sent, time_point now) {
  decayed(criticality, now).active_until = now + time_constant;
  unanswered(criticality, sent, now);
}

void throttle::unanswered(rpc::criticality criticality, time_point sent, time_point now) {
  counts& current = decayed(criticality, now);
  if (now < current.active_until) current.accepts = std::max(0., current.accepts - weight_after(now - sent));
}

double throttle::probability(rpc::criticality criticality, time_point now) const {
  double highest = 0;
  for (auto i = static_cast<std::size_t>(criticality); i < rpc::criticality_count; ++i) {
    const counts& current = by_criticality_[i];
    if (now >= current.active_until) continue;
    const double weight = weight_after(now - decayed_at_);
    const double requests = current.requests * weight;
    if (requests >= min_requests)
      highest = std::max(highest, (requests - accepts_factor * current.accepts * weight) / (requests + 1));
  }
  return highest;
}

bool throttle::refuses(rpc::criticality criticality, double level, time_point now) {
  if (level >= probability(criticality, now)) return false;
  decayed(criticality, now).requests += 1;
  return true;
}

}  // namespace troupe::retry
