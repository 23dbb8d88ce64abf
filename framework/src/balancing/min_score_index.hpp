// The scores of all replicas for one method group, arranged so that the lowest is found without looking at
// every one: a two-level array, blocks of 64 scores and the lowest of each block.
//
// A score that changes costs at most one look at its block, a pick costs a look at the blocks' lowest and at
// one or two blocks. That is 64 numbers side by side at a time, which the compiler turns into vector
// instructions. At 10,000 replicas a pick still reads 157 + 64 floats.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <vector>

#include <troupe/base/random.hpp>

namespace troupe::balancing {

class min_score_index {
 public:
  /// The score of what may not be picked.
  static constexpr float out = std::numeric_limits<float>::infinity();

  /// New entries are `out`.
  void resize(std::uint32_t size);
  std::uint32_t size() const { return size_; }

  void set(std::uint32_t index, float score);
  float operator[](std::uint32_t index) const { return blocks_[index / width].scores[index % width]; }

  /// `out` when nothing may be picked.
  float lowest() const;

  struct drawn {
    std::uint32_t index = 0;
    float lowest = out;     // `out` when there is nothing to draw
    float runner_up = out;  // the lowest of the others, near enough: it may leave out what equals the winner
  };
  /// Uniformly one of those at most `tie` above the lowest.
  drawn draw(float tie, random_source& random) const;

 private:
  static constexpr std::uint32_t width = 64;
  struct alignas(64) block {
    std::array<float, width> scores;
  };
  static float lowest_of(const block& all);
  static std::uint32_t equals_in(const block& all, float limit);
  static std::uint32_t nth_within(const block& all, float limit, std::uint32_t nth);
  static std::uint32_t draw_within(const block& all, float limit, random_source& random);
  std::uint32_t draw_among_blocks(float limit, random_source& random) const;

  std::uint32_t size_ = 0;
  std::vector<block> blocks_;
  std::vector<float> lowest_;  // of each block
};

}  // namespace troupe::balancing
