// The load balancer's own types for a replica: its health flags, and the outcome of picking it.
#pragma once

#include <cstddef>
#include <cstdint>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

inline constexpr std::size_t distance_count = 4;

/// Bit flags that describe the state of a replica. `unreachable` and `absent` exclude it from picks.
/// `draining`, `unresponsive`, `silent` and `suspected` make it less preferred.
enum class health_flag : std::uint8_t {
  unreachable = 1,        // there is no connection, or it cannot accept more calls
  absent = 2,             // no replica currently has this index
  draining = 4,           // shutting down or not ready; picked only if no other replica is left
  unresponsive = 8,       // a keepalive ping got no response
  suspected = 16,         // the node is suspected of having failed; adds a score penalty
  outside_aperture = 32,  // not among the replicas that this router connects to; for diagnostics
  no_load_probes = 64,    // on the caller's own node, so it gets no load probes; no effect on picks
  silent = 128,           // the response to a ping is late
};

/// The replica that was picked, and the estimates behind that choice.
struct picked_replica {
  replica_index replica = 0;
  /// Detects that the index `replica` has been reused for another replica, which can happen while an attempt
  /// is in flight.
  std::uint32_t generation = 0;
  std::uint32_t group = 0;
  bool is_long_poll = false;
  float work = 1;  // see `pick_args`
  /// The replica's score (score.hpp); lower is better; set even if the policy ignores scores.
  double score = 0;
  std::uint32_t candidates = 0;  // the number of replicas that the policy could choose from
  float runner_up_score = 0;     // best score of the other candidates; 0 if scores were not compared
  // If the replica already has this many requests, another replica is the better choice. The replica then
  // sends the request back to the router unexecuted, with a fresh load report. 0 disables this. The value is
  // always 0 for policies that do not compare scores.
  std::uint32_t redirect_threshold = 0;
};

}  // namespace troupe::balancing
