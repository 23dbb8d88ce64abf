#include "router/retry/throttle.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::retry {

namespace {

constexpr double accepts_factor = 2;  // throttle once requests exceed this multiple of accepted requests
constexpr double min_requests = 20;
constexpr duration time_constant = 500ms;
constexpr duration decay_step = 100ms;  // decay in steps, to avoid computing an exponential for each call

/// Returns the factor by which a count decays over `elapsed`.
double weight_after(duration elapsed) {
  return elapsed < decay_step ? 1 : std::exp(-to_seconds(elapsed) / to_seconds(time_constant));
}

}  // namespace

throttle::counts& throttle::decayed_counts(rpc::criticality criticality, time_point now) {
  if (now - decayed_at_ >= decay_step) {
    const double weight = weight_after(now - decayed_at_);
    for (counts& bucket : by_criticality_) {
      bucket.accepts *= weight;
      bucket.requests = now < bucket.active_until ? bucket.requests * weight : bucket.accepts;
    }
    decayed_at_ = now;
  }
  return by_criticality_[static_cast<std::size_t>(criticality)];
}

void throttle::on_sent(rpc::criticality criticality, time_point now) {
  counts& current = decayed_counts(criticality, now);
  current.requests += 1;
  current.accepts += 1;
}

void throttle::on_rejected(rpc::criticality criticality, time_point sent_at, time_point now) {
  decayed_counts(criticality, now).active_until = now + time_constant;
  on_timeout(criticality, sent_at, now);
}

void throttle::on_timeout(rpc::criticality criticality, time_point sent_at, time_point now) {
  counts& current = decayed_counts(criticality, now);
  if (now < current.active_until)
    current.accepts = std::max(0., current.accepts - weight_after(now - sent_at));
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

bool throttle::should_reject(rpc::criticality criticality, double shedding_priority, time_point now) {
  if (shedding_priority >= probability(criticality, now)) return false;
  decayed_counts(criticality, now).requests += 1;
  return true;
}

}  // namespace troupe::retry
