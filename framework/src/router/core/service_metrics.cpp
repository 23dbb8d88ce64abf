#include "router/core/service_metrics.hpp"

namespace troupe::router {

void service_metrics::record_call(const call_state& call, code status, time_point now) {
  auto& method = calls_.totals_for(call.method_index, call.spec.method_name);
  method.record_status(status);
  method.record_duration(now - call.started);
  for (std::size_t i = 0; i < call.records.size(); ++i) {
    const auto& picked = call.states[i].picked;
    if (picked.replica >= replicas_.size()) replicas_.resize(picked.replica + 1);
    auto& totals = replicas_[picked.replica];
    if (picked.generation < totals.generation) continue;  // the replica has been removed and its index reused
    if (picked.generation > totals.generation) totals = {picked.generation, {}};
    ++totals.outcomes[static_cast<std::size_t>(call.records[i].outcome)];
  }
}

outcome_totals service_metrics::attempts_at(balancing::replica_index replica,
                                            std::uint32_t generation) const {
  if (replica >= replicas_.size() || replicas_[replica].generation != generation) return {};
  return replicas_[replica].outcomes;
}

}  // namespace troupe::router
