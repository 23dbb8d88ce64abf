// The routers of a node: one `router_actor` for each event loop. The group sends each message to all of
// them, and merges their responses so that they describe the node.
//
// The routers share their retry budgets. Each has its own connections, replica statistics and outlier
// detection, as the worker threads of a proxy have their own connection pools.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "router/router_actor.hpp"

namespace troupe::router {

/// Thread-safe. Callbacks run on any of the event loops, or at once if an argument is invalid. They are
/// destroyed instead if the actors have exited.
class router_group {
 public:
  router_group(const runtime::node_context& context, const options& settings);

  /// Starts the actors. They must then be stopped before this object is destroyed.
  void start();
  /// Blocks until the actors have exited, so it must not be called from an actor.
  void stop();
  const std::shared_ptr<channel_impl>& call_channel() const { return channel_; }
  const std::vector<std::shared_ptr<router_actor>>& actors() const { return actors_; }

  void update_nodes(const std::vector<node_change>& changes);
  /// Replaces all traffic policies. They apply to every later call and `update_nodes`.
  void set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies);

  /// Explains how the next call to `service` would be routed. `method` defaults to the first method with
  /// latency measurements, and `key` is the call's affinity key. Fails with `not_found` if the service is
  /// unknown.
  ///
  /// The calls in flight and the shares of traffic are those of the whole node. The scores, probabilities and
  /// exclusions are those of the router that has recently made the most calls to the service.
  void explain(const std::string& service, std::optional<method_id> method, std::optional<std::uint64_t> key,
               const std::string& declared_policy,
               std::function<void(result<router_actor::service_view>)> on_result);
  /// Looks up a recent call of this node by the call id shown in errors. Fails with `invalid_argument` if
  /// `name` is malformed, and with `not_found` if another node made the call or the call was not recorded.
  void find_call(const std::string& name, std::function<void(result<recent_call>)> on_result);
  /// Applies `selector` to each router, and reports all selected calls in the order in which they ended.
  void list_calls(const router_actor::call_selector& selector,
                  std::function<void(std::vector<recent_call>)> on_result);
  /// Passes, for each event loop, up to `max_count` recorded calls whose sequence number is above that loop's
  /// entry of `since`, oldest first.
  void read_calls(const std::vector<std::uint64_t>& since, std::size_t max_count,
                  std::function<void(std::vector<std::vector<recent_call>>)> on_result);
  /// Starts recording the calls that match `filter`, for inspection with `list_calls`.
  void open_tap(const tap& filter);
  /// Reports one snapshot for each event loop.
  void collect_stats(std::function<void(std::vector<router_actor::stats_snapshot>)> on_result);

  /// Calls `make_policy` once for each router, on the calling thread. See `service_table::set_policy`.
  void set_policy(const std::string& service, const balancing::policy_factory& make_policy,
                  const std::vector<weight_setting>& weights, std::function<void(result<void>)> on_applied);

 private:
  const runtime::node_context& context_;
  std::shared_ptr<channel_impl> channel_;
  std::vector<std::shared_ptr<router_actor>> actors_;
  std::vector<runtime::actor_address> addresses_;  // those of `actors_`, once they have started
  std::mutex command_mutex_;  // Makes all routers receive concurrent commands in the same order.
};

}  // namespace troupe::router
