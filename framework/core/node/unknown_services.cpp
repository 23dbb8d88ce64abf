#include "node/unknown_services.hpp"

#include <set>
#include <string>

#include "base/did_you_mean.hpp"
#include "node/admin/managed_node.hpp"
#include "node/node_access.hpp"

namespace troupe {

void warn_about_unknown_services(const node& target) {
  const auto& managed = node_access(target).managed();
  std::set<std::string> configured, provided;
  for (const auto& entry : managed.options.hosting) configured.insert(entry.first);
  for (const auto& entry : managed.options.routing.services) configured.insert(entry.first);
  if (configured.empty()) return;
  for (const auto& member : target.members())
    for (const auto& service : member.services) provided.insert(service.name);
  for (const auto& name : configured)
    if (!provided.contains(name))
      managed.shared->log->warn(
          "options are set for the service '{}', which no member of the cluster provides{}", name,
          did_you_mean(name, {provided.begin(), provided.end()}));
}

}  // namespace troupe
