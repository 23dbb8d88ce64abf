// The virtual actor services that a node hosts. For each service, the registry builds its dependencies
// (`runtime_context`) from the node. It also keeps the group of instances that run the service's actors, for
// use by the admin service and during shutdown.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include <troupe/node.hpp>

#include "virtual_actors/host.hpp"

namespace troupe {

/// Keeps track of the virtual actor services that a node hosts. Thread-safe.
class virtual_actor_registry {
 public:
  /// Hosts a virtual actor service on `host_node`. Fails with `invalid_argument` if `store` is null or
  /// `base_config` asks for `placement::per_loop`. Also returns any error from `node_impl::host`.
  result<void> host(node_impl& host_node, const interface_descriptor& interface,
                    const service_config& base_config, std::shared_ptr<storage::store> store,
                    actor_class actors);
  /// Returns null if this node does not host `service` as virtual actors.
  std::shared_ptr<virtual_actors::instance_group> find(std::string_view service) const;
  /// Hands off the actors of all services to other replicas. Blocks for at most `timeout`, and returns true
  /// if the handoff finished.
  bool hand_off_all(duration timeout) const;
  /// Sleeps for the longest default retry backoff. Just before this node handed off its virtual actors, other
  /// replicas may have named it as their owner, so callers may still retry here. Returns immediately if the
  /// node hosts no virtual actors.
  void wait_for_late_redirects() const;

 private:
  const std::shared_ptr<runtime::budget> last_attempts_ = std::make_shared<runtime::budget>(1);
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<virtual_actors::instance_group>, std::less<>> groups_;
};

}  // namespace troupe
