// The registry of the services that this node calls or has discovered. It maps each service name to a numeric
// handle, owns the `service_state` of each service, and applies the settings that change at runtime.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "router/calls/call.hpp"
#include "router/calls/node_table.hpp"
#include "router/calls/options.hpp"
#include "router/calls/service_state.hpp"

namespace troupe::router {

/// The recent round-trip latency of a method.
struct method_latency {
  /// The method that was measured. If a service has more than `replica_set::max_groups` methods, the last
  /// entry also covers all the remaining ones.
  method_id method;
  duration median{0};
  duration p99{0};
};

class service_table {
 public:
  /// `settings` must be valid and must outlive the table. `salt` seeds the jitter of ejection times, and
  /// should differ between routers.
  service_table(const options& settings, std::uint64_t salt, time_point now,
                retry::budget_factory make_budget = retry::make_own_budget);

  /// Returns the handle of the service `name`, adding the service if necessary. Once the table has
  /// `reuse_threshold` entries, a new service may take over the handle of one that has no replicas, no calls
  /// in flight and no settings from `set_policy`.
  service_ref intern(std::string_view name);
  static constexpr std::uint32_t reuse_threshold = 1'000;
  std::optional<service_ref> find(std::string_view name) const;
  std::uint32_t size() const { return static_cast<std::uint32_t>(states_.size()); }
  const std::map<std::string, service_ref, std::less<>>& by_name() const { return by_name_; }

  // REQUIRES: every `service_ref` passed to a method of this class was returned by `intern`.
  service_state& operator[](service_ref service) { return *states_[service]; }
  const service_state& operator[](service_ref service) const { return *states_[service]; }

  /// Iterates over all services in the order of their `service_ref` indices.
  auto begin() const { return states_.begin(); }
  auto end() const { return states_.end(); }

  /// Copies the node's state to the health flags of all replicas that it hosts. Call this after any change to
  /// `node` that affects whether it should receive calls.
  void update_health(const node_state& node);
  /// Returns true if an attempt is in flight on a replica of the node. Open streams do not count.
  bool has_attempts_on(const node_state& node) const;

  /// Replaces all traffic policies, which also apply to services that are added later.
  void set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies);

  /// Changes this node's own policy and weights, which a traffic policy overrides. Returns `invalid_argument`
  /// and changes nothing if a weight is invalid.
  result<void> set_policy(std::string_view service, std::unique_ptr<balancing::policy> policy,
                          const std::vector<weight_setting>& weights = {});

  /// Applies the load-balancing policy that the service's IDL declares, unless an option
  /// has already set one. The policy for virtual actors, which routes each call to the actor's
  /// owner, cannot be overridden. Unknown policy names are ignored.
  void declare_policy(service_ref service, std::string_view policy) {
    service_state& state = *states_[service];
    if (state.owners) return;
    if (policy == rpc::owner_policy)
      state.owners.emplace();
    else if (state.own.policy_source == balancing::policy_source::built_in_default)
      apply_declared_policy(service, policy);
  }

  /// See `router_core::explain`.
  balancing::explanation explain(service_ref service, method_id method, std::optional<std::uint64_t> key,
                                 time_point now, std::string_view declared = {}) const;
  /// Returns the recent latency of the service's methods, omitting those that have no measurements.
  std::vector<method_latency> method_latencies(service_ref service) const;
  /// Returns the metrics of every service that has been called.
  std::vector<service_snapshot> snapshot_metrics(time_point now) const;

 private:
  /// For a service that has not been called yet, returns a simulated state in which all its replicas are
  /// connected. The result's `policy` may be that of `actual`.
  std::unique_ptr<service_state> preview_state(const service_state& actual, std::string_view declared,
                                               time_point now) const;
  /// Returns a service without replicas, calls in flight or settings from code, so that its entry can be
  /// reused. Each call scans at most 32 more entries, and returns `nullopt` if none of them qualifies.
  std::optional<service_ref> find_idle();
  void update_traffic_policy(service_state& state);
  void apply_declared_policy(service_ref service, std::string_view policy);

  const options& settings_;
  const std::uint64_t salt_;
  const time_point created_at_;
  const retry::budget_factory make_budget_;
  std::shared_ptr<const rpc::traffic_policies> policies_ = std::make_shared<rpc::traffic_policies>();
  std::vector<std::unique_ptr<service_state>> states_;
  std::map<std::string, service_ref, std::less<>> by_name_;
  service_ref last_found_ = 0;
  service_ref idle_scan_cursor_ = 0;
};

}  // namespace troupe::router
