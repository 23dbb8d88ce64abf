// A snapshot of the load balancer's view of one service, as plain values. `troupe explain SERVICE` prints it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/balancing/policy.hpp>
#include <troupe/ids.hpp>
#include <troupe/time.hpp>

namespace troupe::balancing {

/// One term of a replica's score. It contributes `value * weight`.
struct term {
  std::string name;
  double value = 0;  // in [0, 1]
  double weight = 0;
  /// For a load metric, the value that the replica has reported. Empty if that is missing or stale.
  std::optional<double> reported{};
  bool is_metric = false;  // true if the term is one of the service's load metrics
};

/// The estimates from which a replica's terms are computed. Times are in seconds.
struct term_inputs {
  bool is_measured = false;  // false if the replica has not responded yet, so that the rest are assumptions
  double latency = 0;        // the expected latency of a call that succeeds
  double success_rate = 1;   // in [0, 1]
  double cost = 0;           // the expected time until a call succeeds, including failed attempts
  double median_cost = 0;    // over all replicas
  double relative_cost = 1;  // `cost` as a multiple of the median, without the shared network latency
  double service_time = 0;   // the lower of its recent and its long-run time in handlers; 0 if unknown
  double slowness = 0;       // the part of it that the term `slow` counts
  double load = 0;           // requests from all callers in flight at the replica, weighted by cost
  double median_load = 0;    // of the replicas at the same distance
  balancing::distance distance = balancing::distance::same_zone;
  double slow_start_left = 0;  // 0 unless the replica is in slow start
};

/// The state of one replica as the next pick would see it.
struct candidate {
  node_id node;
  std::string name;
  std::string address;
  std::vector<term> terms;
  double score = 0;             // the weighted sum of `terms`; lower is better
  std::uint32_t in_flight = 0;  // calls from this node only
  double share = 0;             // fraction of the service's picks in about the last 10 s, in [0, 1]
  double pick_probability = 0;  // probability of getting the next call, in [0, 1]
  time_point ejected_until{};   // zero if the replica is not ejected
  /// The reason why the replica is currently excluded, such as "ejected: too many consecutive failures".
  /// Empty if it can be picked.
  std::string exclusion_reason;
  std::uint32_t weight = 0;  // the static weight that the replica's node advertises
  std::string version;       // the version label of the replica's node; may be empty
  double recent_picks = 0;   // the decaying count of picks from which `share` is computed
  term_inputs inputs;
};

/// A version that receives a fixed percentage of a service's calls.
struct canary {
  std::string version;
  double percent = 0;          // in [0, 100]
  std::uint32_t replicas = 0;  // the number of replicas that have this version
};

/// The source of a service's load balancing policy. Later enumerators override earlier ones. `interface`
/// means an annotation in the IDL, which takes effect with the first call through that interface.
/// `options` includes `node::set_policy`.
enum class policy_source : std::uint8_t { built_in_default, interface, options, traffic_policy };

/// The policy of one service and the state of each of its replicas.
struct explanation {
  std::string service;
  std::string policy;
  std::vector<candidate> candidates;  // best first
  policy_source set_by = policy_source::built_in_default;
  std::vector<canary> canaries{};    // sorted by version; all other replicas share the remaining calls
  std::uint64_t policy_version = 0;  // of the service's traffic policy; 0 if it has none
};

}  // namespace troupe::balancing
