// The router's per-service state: replica statistics, the load-balancing policy, retry and hedge budgets,
// client-side throttles, and metrics.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "balancing/replica.hpp"
#include "balancing/replica_set.hpp"
#include "base/method_metrics.hpp"
#include "router/calls/call_state.hpp"
#include "router/calls/hedge_gate.hpp"
#include "router/calls/method_availability.hpp"
#include "router/calls/options.hpp"
#include "router/calls/owner_routing.hpp"
#include "router/calls/traffic_split.hpp"
#include "router/retry/throttle.hpp"
#include "router/retry/token_bucket.hpp"

namespace troupe::router {

/// Assigns small consecutive indices to the methods of one service. The router indexes its per-method
/// statistics by them.
class method_table {
 public:
  /// Returns the method's index. Indices are assigned in order of first use. Once the table is full, further
  /// methods share the last index. O(methods).
  std::uint32_t intern(method_id method) {
    auto found = std::find(methods_.begin(), methods_.end(), method);
    if (found == methods_.end()) {
      if (methods_.size() < method_metrics::max_methods) methods_.push_back(method);
      found = methods_.end() - 1;
    }
    return static_cast<std::uint32_t>(found - methods_.begin());
  }
  /// Returns the method's index in this table, or `size()` if the method is not in it. If `method` has the
  /// interface ID 0, it matches the first entry with the same ordinal.
  std::uint32_t find(method_id method) const {
    const auto found = std::find_if(methods_.begin(), methods_.end(), [method](method_id candidate) {
      return method.interface_id == 0 ? candidate.ordinal == method.ordinal : candidate == method;
    });
    return static_cast<std::uint32_t>(found - methods_.begin());
  }
  std::uint32_t size() const { return static_cast<std::uint32_t>(methods_.size()); }
  /// REQUIRES: `index < size()`.
  method_id operator[](std::uint32_t index) const { return methods_[index]; }

 private:
  std::vector<method_id> methods_;
};

/// Attempt counts, indexed by `rpc::attempt_outcome`.
using outcome_totals = std::array<std::uint64_t, 5>;

/// The totals of the attempts that were sent to one replica.
struct replica_totals {
  outcome_totals attempts{};
  std::uint64_t timed_responses = 0;  // responses that reported the time spent at the replica
  duration network_time{0};           // their total round-trip time, minus the time spent at the replica
};

/// The cumulative status and latency of calls per method, and the outcomes of attempts per replica.
class service_metrics {
 public:
  /// Records a finished call and its attempts. Call this before `call` is reused for another call.
  void record_call(const call_state& call, code status, time_point now);
  /// Records a call that was rejected because `max_calls` was reached.
  void record_rejected_call(std::uint32_t method_index, std::string_view method_name) {
    calls_.totals_for(method_index, method_name).record_status(code::resource_exhausted);
  }
  void record_throttled_call() { ++throttled_calls_; }

  const std::vector<method_totals>& methods() const { return calls_.methods(); }
  std::uint64_t retried_calls() const { return retried_calls_; }
  std::uint64_t throttled_calls() const { return throttled_calls_; }
  /// Returns the totals of a replica. `generation` distinguishes it from earlier replicas with the same
  /// index.
  replica_totals totals_of(balancing::replica_index replica, std::uint32_t generation) const;

 private:
  struct entry {
    std::uint32_t generation = 0;
    replica_totals totals;
  };

  method_metrics calls_;
  std::vector<entry> replicas_;
  std::uint64_t retried_calls_ = 0, throttled_calls_ = 0;
};

/// A snapshot of one service's client-side metrics.
struct service_snapshot {
  struct replica {
    std::string name;
    std::uint32_t in_flight = 0;  // attempts from this node only
    replica_totals totals;
    std::string ejection_reason;  // empty unless the replica is ejected
  };

  std::string service;
  std::vector<method_totals> methods;
  std::vector<replica> replicas;
  std::uint64_t ejections = 0, retried_calls = 0, throttled_calls = 0;
  std::uint32_t calls_in_flight = 0;
  double retry_budget = 0;  // the current balance, in attempts
};

struct service_state {
  /// REQUIRES: `settings.validate()` succeeds.
  service_state(std::string service_name, const options& settings, std::uint64_t salt, time_point now,
                const retry::budget_factory& make_budget = retry::make_own_budget);

  /// Recomputes the settings in effect. Call it after changing `own` or `traffic_policy`. The retry budget
  /// is reset only if its parameters change.
  void apply_settings(const retry::budget_factory& make_budget, time_point now);
  void remove_replica(balancing::replica_index replica) {
    replicas.remove(replica);
    availability.remove(replica);
    split.update();
    --replica_count;
  }

  /// Each flow (a pair of original caller and method) is hashed to one of these throttles. Flows may share
  /// the counts, but a throttle rejects only the calls of the flow that a replica rejected last.
  struct throttle_slot {
    retry::throttle throttle;
    std::uint64_t rejected_flow = 0;
  };
  static constexpr std::size_t throttle_count = 128;
  retry::throttle& throttle_for(const call_state& call) {
    return throttles[call.flow % throttle_count].throttle;
  }
  bool may_throttle(const call_state& call) const {
    return throttles[call.flow % throttle_count].rejected_flow == call.flow;
  }
  void record_rejection(const call_state& call, time_point sent_at, time_point now) {
    auto& slot = throttles[call.flow % throttle_count];
    slot.rejected_flow = call.flow;
    slot.throttle.on_rejected(call.spec.traits.criticality_or_normal(), sent_at, now);
  }

  std::string name;
  /// The settings from the defaults, the IDL and this node's options.
  struct own_settings {
    balancing::options balancing;
    retry::options retry;
    std::unique_ptr<balancing::policy> policy;
    balancing::policy_source policy_source = balancing::policy_source::built_in_default;
    bool is_set_in_code = false;  // if true, the settings would be lost with this object
  } own;
  std::shared_ptr<const rpc::traffic_policy> traffic_policy;  // overrides `own`; may be null
  std::unique_ptr<balancing::policy> policy_of_cluster;       // set if `traffic_policy` names one

  balancing::options balancing;  // `replicas` points to these options
  balancing::replica_set replicas;
  router::method_availability availability;
  traffic_split split;
  method_table methods;
  balancing::policy* policy = nullptr;  // `policy_of_cluster` or `own.policy`
  std::uint32_t aperture;               // the number of replicas to connect to, or 0 for all
  bool uses_subset = false;             // true if `aperture` limits this router to only some of the replicas
  balancing::policy_source policy_source = balancing::policy_source::built_in_default;
  std::optional<owner_hints> owners;  // set only for virtual actors, whose calls go to their owner
  retry::options retry_options;
  std::unique_ptr<retry::budget_handle> budget;
  hedge_gate hedges;
  std::vector<throttle_slot> throttles;
  /// Whether the router keeps connections to the replicas. It opens them on the first call, and closes them
  /// long after the last one.
  bool is_in_use = false;
  time_point last_used{};
  std::uint32_t replica_count = 0;
  time_point first_attempt = never;  // when this router first sent a call to the service
  /// A node that hosted the service and has left the cluster. The last few are kept for error messages,
  /// oldest first.
  struct lost_replica {
    std::string node;
    time_point lost_at;
  };
  std::vector<lost_replica> lost_replicas;
  void record_lost_replica(const std::string& node, time_point now) {
    constexpr std::size_t max_lost_replicas = 3;
    std::erase_if(lost_replicas, [&](const lost_replica& entry) { return entry.node == node; });
    if (lost_replicas.size() == max_lost_replicas) lost_replicas.erase(lost_replicas.begin());
    lost_replicas.push_back({node, now});
  }
  service_metrics metrics;
  std::uint32_t calls_in_flight = 0;
  std::uint32_t open_streams = 0;
  std::uint32_t parked_calls = 0;  // calls waiting for a usable replica; included in `calls_in_flight`
};

}  // namespace troupe::router
