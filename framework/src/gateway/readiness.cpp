#include "gateway/readiness.hpp"

#include <algorithm>

#include "gateway/schema_resolver.hpp"

namespace troupe {

result<void> readiness_of(const membership::gossip_actor::report& seen, const std::string& name) {
  if (!seen.joined)
    return seen.problem ? *seen.problem : error{code::unavailable, "this node has not found its cluster yet"};
  for (const auto& member : seen.members) {
    if (member.name != name) continue;
    if (member.mode != membership::mode::ready)
      return error{code::unavailable, "node " + name + " is " + std::string(to_string(member.mode))};
    for (const auto& service : member.registration.services)
      if (service.stuck)
        return error{code::unavailable, "service " + service.name + " is stuck on node " + name};
  }
  return {};
}

result<void> service_readiness(const std::vector<membership::member>& members, const std::string& service) {
  if (const auto served = services_of(members); !std::binary_search(served.begin(), served.end(), service))
    return error{code::unavailable, "no live node serves '" + service + "'"};
  std::string reasons;
  for (const auto& member : members) {
    if (member.state != membership::state::alive) continue;
    for (const auto& entry : member.registration.services) {
      if (entry.name != service) continue;
      if (member.mode == membership::mode::ready && !entry.stuck) return {};
      const std::string reason(entry.stuck ? "stuck" : to_string(member.mode));
      if (reasons.find(reason) == std::string::npos) reasons += (reasons.empty() ? "" : " or ") + reason;
    }
  }
  return error{code::unavailable,
               "every live replica of " + service + " is " + reasons + "; see troupe members"};
}

}  // namespace troupe
