// What a pick is for, and what it came to.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include <troupe/balancing/replica.hpp>
#include <troupe/base/ids.hpp>

namespace troupe::balancing {

/// What a pick is for.
struct pick_args {
  std::uint32_t group = 0;                  // of `replica_set::group_of`
  std::optional<std::uint64_t> key;         // affinity
  node_id pinned_node;                      // 0: any
  std::span<const replica_index> tried{};   // by this call
  std::span<const replica_index> subset{};  // empty: all; else these only, ascending
  enum class reuse_policy : bool { no, last_resort } reuse_tried = reuse_policy::last_resort;
};

/// What was picked.
struct picked_replica {
  replica_index replica = 0;
  std::uint32_t generation = 0;  // of the index: an attempt outlives a replica's removal
  std::uint32_t group = 0;
  double score = 0;              // S of score.hpp, whatever the policy
  double depth = 1;              // requests per worker with this one, >= 1: what its latency is divided by
  std::uint32_t candidates = 0;  // among how many
  float runner_up_score = 0;     // the lowest S of the others, where the policy looked at it; else 0
  // With so many requests there already, another replica is the better one: it is to come back then (to
  // bounce), and finds the news with the answer. 0: never, as of every policy that compares no scores.
  std::uint32_t redirect_threshold = 0;
  enum class attempt_history : bool { untried, tried } history = attempt_history::untried;
};

}  // namespace troupe::balancing
