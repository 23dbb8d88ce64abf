#include "node/admin/node_health.hpp"

#include <string>

#include "runtime/clock.hpp"

namespace troupe {

result<void> check_ready(const managed_node& node, const membership::gossip_actor::report& view) {
  if (const auto& config = node.options.gateway;
      !config.listen.empty() && config.jwt.is_enabled() && !node.has_jwt_keys)
    return error{code::unavailable,
                 "the gateway has not loaded the keys that verify JWTs (gateway.jwt.jwks)"};
  const auto& name = node.shared->name;
  if (!view.joined || view.awaits_full_list)
    return view.join_error ? *view.join_error
                           : error{code::unavailable, "this node has not joined its cluster yet"};
  for (const auto& member : view.members) {
    if (member.name != name) continue;
    if (member.mode != membership::mode::ready)
      return error{code::unavailable, "node " + name + " is " + std::string(to_string(member.mode))};
    for (const auto& service : member.registration.services) {
      const auto health = node.health.get(service.name);
      if (health.status.state != ready_state::ready && !health.has_lost_store)
        return error{code::unavailable, "service " + service.name + " on node " + name + " is " +
                                            health.status.redacted().describe()};
      if (service.stuck)
        return error{code::unavailable, "service " + service.name +
                                            " is stuck (it has work but makes no progress) on node " + name};
    }
  }
  return {};
}

result<void> check_live(const managed_node& node) {
  constexpr int stuck_timeouts = 12;
  const duration stuck_timeout = node.options.server.stuck_timeout;
  // The first timeout has passed before the report.
  const auto service = node.health.find_stuck_since(runtime::now() - (stuck_timeouts - 1) * stuck_timeout);
  if (!service) return {};
  return error{code::unavailable, "service " + *service + " has been stuck for over " +
                                      format_duration(stuck_timeouts * stuck_timeout) +
                                      "; restart the process"};
}

}  // namespace troupe
