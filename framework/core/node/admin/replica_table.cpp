#include "node/admin/replica_table.hpp"

#include "base/admin_services.hpp"
#include "membership/swim/precedence.hpp"

namespace troupe {

std::set<std::string> replica_table::update(const std::vector<membership::member>& members) {
  const std::lock_guard lock(mutex_);
  std::set<std::string> changed;
  for (const auto& member : members) {
    for (auto& [service, replicas] : services_)
      if (replicas.erase(member.id.node) > 0) changed.insert(service);
    for (const auto& entry : member.registration.services) {
      if (!membership::is_live(member.state) || is_admin_service(entry.name)) continue;
      services_[entry.name][member.id.node] = {member.name, entry.access_rules, entry.config};
      changed.insert(entry.name);
    }
  }
  std::erase_if(services_, [](const auto& entry) { return entry.second.empty(); });
  return changed;
}

void replica_table::for_each(const std::string& service,
                             const std::function<void(const replica&)>& visit) const {
  const std::lock_guard lock(mutex_);
  if (const auto found = services_.find(service); found != services_.end())
    for (const auto& entry : found->second) visit(entry.second);
}

}  // namespace troupe
