// The options for the calls that a node makes: load balancing, retries, and overrides for single services.
// See framework/docs/guides/load-balancing.md and framework/docs/guides/retries.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe {

namespace balancing {

/// A built-in load balancing policy.
enum class policy_kind : std::uint8_t {
  dynamic_score,        // lowest combined score of latency, failures, load and distance
  by_load,              // lowest load relative to capacity
  by_latency,           // lowest expected latency
  by_success_rate,      // highest success rate; ties go to the lowest load
  round_robin,          // each replica in turn
  weighted,             // smooth weighted round robin with static weights
  weighted_by_metrics,  // weighted round robin by capacity * success rate / service time
  least_request,        // power of two choices, by calls in flight from this node
  consistent_hash,      // rendezvous hashing of the affinity key, with bounded loads
};

/// The weights of the terms whose weighted sum is a replica's score; the lowest score wins. They must not be
/// negative, and their sum must be below 16, which is the penalty for being ejected.
struct weights {
  double cost = 1;  // the expected time until a call succeeds
  /// How much longer the replica's handlers take than those of the fast replicas. Raising it lowers the p99
  /// latency, but makes more calls wait for fast replicas.
  double slow = .5;
  double load = .1875;  // the requests in flight at the replica
  double zone = .375;   // the distance to the replica, unless nearer replicas are queueing or slow
  /// How strongly calls with an affinity key prefer the replica that the key hashes to. Keep this below half
  /// of `cost`. Otherwise the calls stay with that replica however slow or unreliable it is, until it is
  /// ejected.
  double affinity = .35;
  double suspected = 1;  // the replica's node is suspected of having failed
};

/// Controls when a replica is ejected and for how long. Modeled on Envoy's outlier detection, except that
/// ejections are ignored if more than half of the replicas are ejected.
struct outlier_detection_options {
  /// A replica is ejected after this many consecutive failures. Raising it slows detection but avoids false
  /// alarms.
  std::uint32_t consecutive_failures = 5;
  /// The duration of a replica's first ejection. The duration doubles each time the replica is ejected again
  /// soon after its previous ejection ended, up to 30 times this value.
  duration base_ejection_time = 1s;
};

}  // namespace balancing

/// The options in the section `balancing`.
struct balancing_options {
  balancing::weights weight;
  balancing::outlier_detection_options outlier_detection;
  /// The time over which the minimum share of a replica that joins a running service rises, so that it warms
  /// up even if it is slow at first. 0 disables slow start.
  duration slow_start_window = 120s;
  /// Calls with an affinity key go to the replica that the key hashes to as long as that replica's load is at
  /// most this multiple of the mean load. Must be greater than 1.
  double hash_balance_factor = 1.25;
};

/// The options in the section `retry`.
struct retry_options {
  /// The limit on attempts per call, including the first, from 1 to 8. Higher values rarely help, because a
  /// request that three replicas rejected is usually rejected by a fourth. A call gets one extra attempt if
  /// none of its attempts is in flight on a responsive replica, unless the limit is 1 or 8.
  std::uint32_t max_attempts = 3;

  /// The number of tokens that each call adds to its service's retry budget, in [0, 1]. With the default,
  /// retries may increase the traffic by 10%.
  double budget_ratio = .1;
};

/// The weight of one term of the load-balancing score. `term` is the name of a member of
/// `balancing::weights`.
struct weight_setting {
  std::string term;
  double weight = 0;
};

/// An unparsed option name and value, as given in a file or on the command line.
struct option_setting {
  std::string name;
  std::string value;
};

/// The overrides of `routing_options` for one service. They take precedence over the annotations of its
/// interface, and `node::set_policy` and `troupe policy` take precedence over them.
struct service_options {
  std::optional<balancing::policy_kind> policy;  // overrides the load-balancing policy, if set
  std::vector<weight_setting> weights;           // score weights to override; the others are unchanged
  std::optional<std::uint32_t> aperture;         // overrides the number of replicas to connect to, if set
  /// Other options by full name, such as "retry.max_attempts". Later entries override earlier ones.
  std::vector<option_setting> overrides;

  /// Sets one option. `option_name` is "policy", "aperture" (the number of replicas to connect to), the name
  /// of a term of the load-balancing score (to set its weight), or a full name such as "retry.max_attempts".
  /// Returns `invalid_argument` if the value is out of bounds or the name is unknown. In the latter case, the
  /// message suggests a similar name.
  result<void> set(std::string_view option_name, std::string_view value);
};

/// The options in the section `routing`.
struct routing_options {
  balancing_options balancing;
  retry_options retry;
  /// The load-balancing policy of the services that have none of their own.
  balancing::policy_kind policy = balancing::policy_kind::dynamic_score;
  /// Overrides, by service name.
  std::map<std::string, service_options, std::less<>> services;

  /// How long a call waits if its service has no known replica. The default gives gossip enough time to
  /// announce a node that has just started.
  duration wait_for_ready_timeout = 2s;

  /// The number of replicas per service that this node connects to (subsetting), or 0 for all. The subset is
  /// enlarged if some replica would otherwise have no caller. Calls with an affinity key or a pinned node may
  /// go outside the subset.
  std::uint32_t aperture = 256;
};

}  // namespace troupe
