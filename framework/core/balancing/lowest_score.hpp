// Picks the lowest of a list of scores, and breaks ties at random. A linear scan is enough, because a router
// normally scores at most 256 replicas.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <span>

#include <troupe/random.hpp>

namespace troupe::balancing {

/// The score of a replica that must not be picked.
inline constexpr float excluded_score = std::numeric_limits<float>::infinity();

struct drawn_score {
  std::uint32_t index = 0;
  float runner_up = excluded_score;  // the lowest of the other scores
};

/// Picks uniformly among the scores that are at most `tolerance` above the lowest. Returns index 0 if all
/// scores are excluded.
inline drawn_score draw_lowest(std::span<const float> scores, float tolerance, random_source& random) {
  float lowest = excluded_score, second_lowest = excluded_score;
  for (const float score : scores) {
    if (score >= second_lowest) continue;
    second_lowest = std::max(lowest, score);
    lowest = std::min(lowest, score);
  }
  if (lowest == excluded_score) return {};
  const float limit = lowest + tolerance;
  std::uint32_t ties = 0;
  for (const float score : scores) ties += score <= limit;
  std::uint32_t index = 0;
  for (auto to_skip = ties > 1 ? random.below(ties) : 0; scores[index] > limit || to_skip-- > 0;) ++index;
  return {index, scores[index] == lowest ? second_lowest : lowest};
}

}  // namespace troupe::balancing
