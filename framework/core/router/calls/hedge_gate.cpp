#include "router/calls/hedge_gate.hpp"

#include <algorithm>

namespace troupe::router {

namespace {
constexpr duration hot_duration = 2s;
constexpr duration min_hot_queue_delay = 1ms;
constexpr double stall_sample_weight = .2;  // Four stalls in a row are a majority.
}  // namespace

void hedge_gate::record_load(std::uint32_t replica, const rpc::load_report& load, time_point now) {
  const bool is_hot = load.has(rpc::load_flag::overloaded) ||
                      load.recent.queue_delay > std::max(load.recent.service_time, min_hot_queue_delay);
  if (!is_hot && replica >= hot_until_.size()) return;
  if (replica >= hot_until_.size()) hot_until_.resize(replica + 1);
  hot_until_[replica] = is_hot ? now + hot_duration : time_point{};
}

bool hedge_gate::is_open(std::uint32_t replica_count, time_point now) const {
  if (budget_.balance(now) < 1) return false;
  const auto hot_count = std::ranges::count_if(hot_until_, [now](time_point until) { return until > now; });
  return 4 * static_cast<std::uint64_t>(hot_count) <= replica_count;
}

void hedge_gate::record_stall(target stalled, time_point now) {
  auto& record = stalls_[stalled];
  record = {record.share + (1 - record.share) * stall_sample_weight, now};
}

void hedge_gate::record_response(target responded) {
  const auto found = stalls_.find(responded);
  if (found != stalls_.end() && (found->second.share *= 1 - stall_sample_weight) < .01) stalls_.erase(found);
}

bool hedge_gate::is_stalling(target candidate, time_point since) const {
  const auto found = stalls_.find(candidate);
  return found != stalls_.end() && found->second.share > .5 && found->second.last_stall > since;
}

}  // namespace troupe::router
