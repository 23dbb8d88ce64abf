#include "router/calls/service_metrics.hpp"

#include <algorithm>

namespace troupe::router {

void service_metrics::record_call(const call_state& call, code status, time_point now) {
  auto& method = calls_.totals_for(call.method_index, call.spec.method_name);
  method.record_status(status);
  method.record_duration(now - call.started);
  retried_calls_ += call.was_retried() ? 1 : 0;
  for (std::size_t i = 0; i < call.records.size(); ++i) {
    const auto& picked = call.states[i].picked;
    if (picked.replica >= replicas_.size()) replicas_.resize(picked.replica + 1);
    auto& replica = replicas_[picked.replica];
    if (picked.generation < replica.generation)
      continue;  // the replica has been removed and its index reused
    if (picked.generation > replica.generation) replica = {picked.generation, {}};
    const auto& attempt = call.records[i];
    ++replica.totals.attempts[static_cast<std::size_t>(attempt.outcome)];
    const auto time_at_replica = call.states[i].time_at_replica.total();
    if (time_at_replica <= duration::zero()) continue;
    ++replica.totals.timed_responses;
    replica.totals.network_time +=
        std::max(attempt.ended - attempt.started - time_at_replica, duration::zero());
  }
}

replica_totals service_metrics::totals_of(balancing::replica_index replica, std::uint32_t generation) const {
  if (replica >= replicas_.size() || replicas_[replica].generation != generation) return {};
  return replicas_[replica].totals;
}

}  // namespace troupe::router
