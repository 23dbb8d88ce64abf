#include "router/core/service_metrics.hpp"

namespace troupe::router {

void service_metrics::count(const call_state& call, code how, time_point now) {
  auto& method = calls_.of(call.method_index, call.spec.method_name);
  method.end(how);
  method.time(now - call.began);
  for (std::size_t i = 0; i < call.records.size(); ++i) {
    const auto& picked = call.states[i].picked;
    if (picked.replica >= replicas_.size()) replicas_.resize(picked.replica + 1);
    auto& at = replicas_[picked.replica];
    if (picked.generation < at.life) continue;  // that replica has gone
    if (picked.generation > at.life) at = {picked.generation, {}};
    ++at.ended[static_cast<std::size_t>(call.records[i].outcome)];
  }
}

fate_totals service_metrics::attempts_at(balancing::replica_index replica, std::uint32_t life) const {
  if (replica >= replicas_.size() || replicas_[replica].life != life) return {};
  return replicas_[replica].ended;
}

}  // namespace troupe::router
