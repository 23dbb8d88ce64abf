// Power of two choices (P2C): a helper for policies that sample two candidates at random and pick the cheaper
// one. This balances almost as well as picking the best of all, without sending every caller to the same
// replica.
//
// Source: Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing" (2001).
#pragma once

#include <cstdint>

#include <troupe/balancing/candidates.hpp>
#include <troupe/base/random.hpp>

namespace troupe::balancing {

/// Samples two distinct candidates and returns the one with the lower `cost_of(replica)`. Regardless of cost,
/// a new or previously ejected replica that is due for a trial call wins, and a deprioritized replica loses.
/// O(1).
template <class CostFunction>
replica_index pick_p2c(const candidates& replicas, random_source& random, CostFunction cost_of) {
  const std::uint32_t count = replicas.size();
  if (count == 1) return replicas[0];
  const std::uint32_t first = random.below(count);
  const std::uint32_t second = random.below(count - 1);
  const replica_index a = replicas[first];
  const replica_index b = replicas[second + (second >= first ? 1 : 0)];
  if (replicas.needs_trial(a)) return a;
  if (replicas.needs_trial(b)) return b;
  const bool first_is_deprioritized = replicas.is_deprioritized(a);
  if (first_is_deprioritized != replicas.is_deprioritized(b)) return first_is_deprioritized ? b : a;
  // The probability hint is deliberately false. It makes the compiler emit a branch, which the CPU can
  // speculate past, instead of a conditional move, which would have to wait for both costs.
  const bool first_wins = cost_of(a) <= cost_of(b);
  return __builtin_expect_with_probability(first_wins, 1, .995) ? a : b;
}

}  // namespace troupe::balancing
