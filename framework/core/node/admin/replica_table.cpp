#include "node/admin/replica_table.hpp"

#include <utility>

#include "base/admin_services.hpp"
#include "membership/swim/precedence.hpp"

namespace troupe {

std::set<std::string> replica_table::update(const std::vector<membership::member>& members) {
  const std::lock_guard lock(mutex_);
  std::set<std::string> changed;
  for (const auto& member : members) {
    std::map<std::string, versions::replica> previous;
    for (auto& [service, replicas] : services_)
      if (auto found = replicas.extract(member.id.node)) previous.emplace(service, std::move(found.mapped()));
    for (const auto& entry : member.registration.services) {
      if (!membership::is_live(member.state) || is_admin_service(entry.name)) continue;
      const auto& latest = services_[entry.name][member.id.node] = versions::replica_of(member, entry);
      if (const auto old = previous.extract(entry.name); !old || old.mapped() != latest)
        changed.insert(entry.name);
    }
    for (const auto& removed : previous) changed.insert(removed.first);
  }
  std::erase_if(services_, [](const auto& entry) { return entry.second.empty(); });
  return changed;
}

void replica_table::set_shares(shares_by_service shares) {
  std::set<std::string> changed;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [service, latest] : shares)
      if (const auto previous = shares_.extract(service); !previous || previous.mapped() != latest)
        changed.insert(service);
    for (const auto& removed : shares_) changed.insert(removed.first);
    shares_ = std::move(shares);
  }
  notify(changed);
}

void replica_table::notify(const std::set<std::string>& services) {
  std::vector<std::shared_ptr<const listener>> due;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& service : services)
      for (auto [entry, end] = listeners_.equal_range(service); entry != end; ++entry)
        if (auto on_changed = entry->second.lock()) due.push_back(std::move(on_changed));
  }
  for (const auto& on_changed : due) (*on_changed)();
}

void replica_table::watch(const std::string& service, std::weak_ptr<const listener> on_changed) {
  const std::lock_guard lock(mutex_);
  std::erase_if(listeners_, [](const auto& entry) { return entry.second.expired(); });
  listeners_.emplace(service, std::move(on_changed));
}

bool replica_table::is_canary(const std::string& service, const std::string& label) const {
  const std::lock_guard lock(mutex_);
  const auto found = shares_.find(service);
  return found != shares_.end() && found->second.canaries.contains(label);
}

bool replica_table::has_replica(const std::string& service, node_id node) const {
  const std::lock_guard lock(mutex_);
  const auto found = services_.find(service);
  return found != services_.end() && found->second.contains(node);
}

std::vector<std::string> replica_table::service_names() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, replicas] : services_)
    if (!replicas.empty()) names.push_back(name);
  return names;
}

std::vector<versions::service_version> replica_table::versions_of(
    const std::string& service, const std::optional<rpc::traffic_shares>& shares) const {
  const std::lock_guard lock(mutex_);
  const auto found = services_.find(service);
  if (found == services_.end()) return {};
  std::vector<versions::replica> replicas;
  for (const auto& entry : found->second) replicas.push_back(entry.second);
  const auto own_shares = shares_.contains(service) ? shares_.at(service) : rpc::traffic_shares();
  return versions::order_versions(std::move(replicas), shares.value_or(own_shares));
}

}  // namespace troupe
