// The input and the result of a pick, which is the load balancer's choice of a replica for one attempt.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include <troupe/balancing/replica.hpp>
#include <troupe/base/ids.hpp>

namespace troupe::balancing {

/// Describes the call for which a replica is being picked.
struct pick_args {
  std::uint32_t group = 0;           // selects the per-method statistics to use (`replica_set::group_of`)
  std::optional<std::uint64_t> key;  // the call's affinity key, if it has one
  node_id pinned_node;               // if nonzero, only this node may be picked
  std::span<const replica_index> tried{};   // replicas that this call has already tried
  std::span<const replica_index> subset{};  // if not empty, only these may be picked; in ascending order
  /// Whether a replica in `tried` may be picked again as a last resort.
  enum class reuse_policy : bool { no, last_resort } reuse_tried = reuse_policy::last_resort;
};

/// The replica that was picked, and the estimates behind that choice.
struct picked_replica {
  replica_index replica = 0;
  /// Detects that the index `replica` has been reused for another replica, which can happen while an attempt
  /// is in flight.
  std::uint32_t generation = 0;
  std::uint32_t group = 0;
  /// The replica's score (score.hpp); lower is better; set even if the policy ignores scores.
  double score = 0;
  double depth = 1;  // expected requests per worker at the replica, including this one; at least 1
  std::uint32_t candidates = 0;  // the number of replicas that the policy could choose from
  float runner_up_score = 0;     // best score of the other candidates; 0 if scores were not compared
  // If the replica already has this many requests, another replica is the better choice. The replica then
  // sends the request back to the router unexecuted, with a fresh load report. 0 disables this. The value is
  // always 0 for policies that do not compare scores.
  std::uint32_t redirect_threshold = 0;
  /// Whether this call has tried the replica before.
  enum class attempt_history : bool { untried, tried } history = attempt_history::untried;
};

}  // namespace troupe::balancing
