// The virtual actor services that a node hosts. For each service, the registry builds its dependencies
// (`runtime_context`) from the node. It also keeps the group of instances that run the service's actors, for
// use by the admin service and during shutdown.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "node/node_impl.hpp"
#include "virtual_actors/activation/host.hpp"

namespace troupe::virtual_actors {

/// A node gets this extension when it first hosts virtual actors. Thread-safe.
class actor_registry final : public node_extension {
 public:
  explicit actor_registry(node_impl& owner) : node_(owner) {}

  /// Hosts a virtual actor service, and with the first one also `troupe.ActorAdmin`. Fails with
  /// `invalid_argument` if `store` is null or `base_config` does not suit virtual actors. Also returns any
  /// error from `node_impl::host`. REQUIRES: the caller holds the node's `hosting_mutex`.
  result<void> host(const interface_descriptor& interface, const service_config& base_config,
                    std::shared_ptr<storage::store> store, actor_class actors);
  /// Returns null if this node does not host `service` as virtual actors.
  std::shared_ptr<instance_group> find(std::string_view service) const;
  managed_node& owner() const { return node_; }

  void collect_metrics(metric_set& metrics) const override;
  std::optional<std::string> store_problem_of(std::string_view service, store_error detail) const override;
  /// Hands off the actors of all services to other replicas. Leaves half of `timeout` for the requests.
  void drain(duration timeout) override;
  /// Sleeps for the longest default retry backoff. Just before this node handed off its virtual actors, other
  /// replicas may have named it as their owner, so callers may still retry here.
  void before_leaving() override;

 private:
  result<void> host_admin_service();
  /// Implements `runtime_context::send_wakeups`. It makes no call if `target` is this node.
  void send_wakeups(node_id target, const std::string& service, std::vector<wakeup> actors) const;

  node_impl& node_;
  const std::shared_ptr<suspect_limiter> suspects_ = std::make_shared<suspect_limiter>();
  const runtime::budget_ptr memory_ =
      runtime::make_memory_share(node_.shared->memory, runtime::memory_percent::virtual_actors);
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<instance_group>, std::less<>> groups_;
  crash_recorder excuse_replicas_;
};

}  // namespace troupe::virtual_actors
