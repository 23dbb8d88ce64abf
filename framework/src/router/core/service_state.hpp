// What the router keeps for one service: its replicas' statistics, how it chooses, what it may repeat.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/base/hash.hpp>
#include <troupe/base/method_id.hpp>
#include <troupe/router/core/call.hpp>
#include <troupe/router/core/options.hpp>
#include <troupe/router/core/service_options.hpp>

#include "balancing/replica_set.hpp"
#include "base/method_metrics.hpp"
#include "router/core/hedge_gate.hpp"
#include "router/core/method_availability.hpp"
#include "router/core/owner_routing.hpp"
#include "router/core/service_metrics.hpp"
#include "router/retry/budget.hpp"
#include "router/retry/throttle.hpp"

namespace troupe::router {

/// Gives the methods of one service small consecutive indices, by which the router keeps their statistics.
class method_table {
 public:
  /// Indices are assigned in the order of first use. Methods beyond `method_metrics::methods_max` share the
  /// last index. O(methods).
  std::uint32_t intern(method_id method) {
    auto found = std::find(methods_.begin(), methods_.end(), method);
    if (found == methods_.end()) {
      if (methods_.size() < method_metrics::methods_max) methods_.push_back(method);
      found = methods_.end() - 1;
    }
    return static_cast<std::uint32_t>(found - methods_.begin());
  }
  /// `size()` if the method has no index. An interface id of 0 matches the first method with that ordinal.
  std::uint32_t find(method_id method) const {
    const auto found = std::find_if(methods_.begin(), methods_.end(), [method](method_id known) {
      return method.interface_id == 0 ? known.ordinal == method.ordinal : known == method;
    });
    return static_cast<std::uint32_t>(found - methods_.begin());
  }
  std::uint32_t size() const { return static_cast<std::uint32_t>(methods_.size()); }
  /// Requires `index < size()`.
  method_id operator[](std::uint32_t index) const { return methods_[index]; }

 private:
  std::vector<method_id> methods_;
};

struct service_state {
  /// `settings` must be valid.
  service_state(std::string of, const options& settings, std::uint64_t salt, time_point now)
      : name(std::move(of)),
        balancing(settings.balancing_options_of(name)),
        replicas(balancing, salt, now),
        policy(balancing::make_policy(settings.policy_of(name))),
        aperture(settings.aperture_of(name)),
        repeating(settings.retry_options_of(name)),
        budget(repeating.retry_budget(), now),
        hedges(repeating.hedge_budget(), now),
        throttles(throttle_count, retry::throttle(now)) {
    if (settings.has_own_policy(name)) chosen = balancing::policy_source::options;
  }

  /// Each flow (original caller and method) is throttled separately. Otherwise the rejections that one greedy
  /// flow causes would throttle all others. Flows with the same hash share a throttle.
  static constexpr std::size_t throttle_count = 128;
  retry::throttle& throttle_for(const call_spec& call) {
    return throttles[mix(call.origin ^ mix(mix(call.method.interface_id) + call.method.ordinal)) %
                     throttle_count];
  }

  std::string name;
  balancing::options balancing;  // the replica set reads it: weights may be changed while it runs
  balancing::replica_set replicas;
  router::method_availability availability;
  method_table methods;
  std::unique_ptr<balancing::policy> policy;
  std::uint32_t aperture;  // as options::aperture
  bool windowed = false;   // there are more replicas than that
  balancing::policy_source chosen = balancing::policy_source::built_in_default;
  std::optional<owner_hints> owners;  // where it has virtual actors: they go before any policy
  retry::options repeating;
  retry::budget budget;
  hedge_gate hedges;
  std::vector<retry::throttle> throttles;
  enum class use : bool { not_yet, called } used = use::not_yet;  // links are dialled at the first call
  std::uint32_t offered_by = 0;                                   // nodes
  time_point first_attempt = never;  // when this router first sent a call to the service
  /// Nodes that offered it and have gone, the latest last. Few are kept.
  struct gone {
    std::string node;
    time_point at;
  };
  std::vector<gone> lost;
  void note_lost(const std::string& node, time_point now) {
    constexpr std::size_t kept = 3;
    std::erase_if(lost, [&](const gone& each) { return each.node == node; });
    if (lost.size() == kept) lost.erase(lost.begin());
    lost.push_back({node, now});
  }
  service_metrics totals;
  std::uint32_t calls = 0;   // under way
  std::uint32_t parked = 0;  // of them
};

}  // namespace troupe::router
