// The versions of each service in the cluster, as this node sees them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/versions/service_version.hpp"

namespace troupe {

/// Thread-safe.
class replica_table {
 public:
  using shares_by_service = std::map<std::string, rpc::traffic_shares>;
  /// Called on the node's first event loop. It may use the table.
  using listener = std::function<void()>;

  /// Applies a batch of membership changes. Returns the services of which a replica was added, changed or
  /// removed. Pass them to `notify`.
  std::set<std::string> update(const std::vector<membership::member>& members);
  /// Sets the canaries and weights that callers use, and notifies the services for which they have changed.
  void set_shares(shares_by_service shares);
  void notify(const std::set<std::string>& services);
  /// Calls `on_changed` whenever the versions of `service` may have changed, for as long as it exists.
  void watch(const std::string& service, std::weak_ptr<const listener> on_changed);

  /// Returns true if the version label has a canary percentage, which may be 0.
  bool is_canary(const std::string& service, const std::string& label) const;
  /// Returns the services that have a live replica.
  std::vector<std::string> service_names() const;
  bool has_replica(const std::string& service, node_id node) const;
  /// Returns the versions of the live replicas, as `versions::order_versions` does. `shares` replaces those
  /// of the service.
  std::vector<versions::service_version> versions_of(
      const std::string& service, const std::optional<rpc::traffic_shares>& shares = std::nullopt) const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::map<node_id, versions::replica>> services_;
  shares_by_service shares_;
  std::multimap<std::string, std::weak_ptr<const listener>> listeners_;
};

}  // namespace troupe
