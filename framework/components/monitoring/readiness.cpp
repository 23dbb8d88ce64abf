#include "monitoring/readiness.hpp"

#include <algorithm>
#include <set>

#include "base/admin_services.hpp"

namespace troupe {

std::vector<std::string> live_service_names(const std::vector<membership::member>& members) {
  std::set<std::string> names;
  for (const auto& member : members)
    if (member.state == membership::state::alive)
      for (const auto& entry : member.registration.services)
        if (!is_admin_service(entry.name)) names.insert(entry.name);
  return {names.begin(), names.end()};
}

result<void> node_readiness(const membership::gossip_actor::report& view, const managed_node& node) {
  const auto& name = node.shared->name;
  if (!view.joined)
    return view.join_error ? *view.join_error
                           : error{code::unavailable, "this node has not joined its cluster yet"};
  for (const auto& member : view.members) {
    if (member.name != name) continue;
    if (member.mode != membership::mode::ready)
      return error{code::unavailable, "node " + name + " is " + std::string(to_string(member.mode))};
    for (const auto& service : member.registration.services) {
      const auto health = node.health.get(service.name);
      if (health.status.state != ready_state::ready && !health.has_lost_store)
        return error{code::unavailable,
                     "service " + service.name + " on node " + name + " is " + health.status.describe()};
      if (service.stuck)
        return error{code::unavailable, "service " + service.name +
                                            " is stuck (it has work but makes no progress) on node " + name};
    }
  }
  return {};
}

result<void> service_readiness(const std::vector<membership::member>& members, const std::string& service) {
  std::string reasons;
  for (const auto& member : members) {
    if (member.state != membership::state::alive) continue;
    for (const auto& entry : member.registration.services) {
      if (entry.name != service) continue;
      const bool is_node_ready = member.mode == membership::mode::ready;
      if (is_node_ready && !entry.stuck && entry.readiness == ready_state::ready) return {};
      const std::string reason(entry.stuck     ? "stuck"
                               : is_node_ready ? to_string(entry.readiness)
                                               : to_string(member.mode));
      if (reasons.find(reason) == std::string::npos) reasons += (reasons.empty() ? "" : " or ") + reason;
    }
  }
  return error{code::unavailable,
               "every live replica of " + service + " is " + reasons + "; see troupe members"};
}

}  // namespace troupe
