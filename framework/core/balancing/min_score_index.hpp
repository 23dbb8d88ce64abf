// An index that finds the replica with the lowest score without scanning all scores. It is a two-level array:
// blocks of 64 scores, and the minimum of each block.
//
// Updating a score scans the used part of at most one block. A pick scans the block minima and one or two
// blocks. The scans run over contiguous floats, so the compiler vectorizes them. With 10,000 replicas, a pick
// reads only 157 + 64 floats.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <vector>

#include <troupe/random.hpp>

namespace troupe::balancing {

class min_score_index {
 public:
  /// The score of a replica that must not be picked.
  static constexpr float excluded = std::numeric_limits<float>::infinity();

  /// Replaces the contents with `size` entries, which are all `excluded`.
  void reset(std::uint32_t size);
  std::uint32_t size() const { return size_; }

  void set(std::uint32_t index, float score);
  float operator[](std::uint32_t index) const {
    return blocks_[index / block_size].scores[index % block_size];
  }

  /// Returns the lowest score, or `excluded` if no replica can be picked.
  float lowest() const;

  struct draw_result {
    std::uint32_t index = 0;
    float lowest = excluded;     // `excluded` if no replica can be picked
    float runner_up = excluded;  // lowest score of the other entries; approximate if there are ties
  };
  /// Picks uniformly among the entries whose score is at most `tolerance` above the lowest.
  draw_result draw(float tolerance, random_source& random) const;

 private:
  static constexpr std::uint32_t block_size = 64;
  static constexpr std::uint32_t row_size = 8;  // scans process this many scores at a time
  struct alignas(32) block {
    std::array<float, block_size> scores;
    std::uint32_t rows = block_size / row_size;  // the rows in use; only the last block has fewer
  };
  static float lowest_of(const block& entries);
  static std::uint32_t count_within(const block& entries, float limit);
  static std::uint32_t nth_within(const block& entries, float limit, std::uint32_t nth);
  static std::uint32_t draw_within(const block& entries, float limit, random_source& random);
  std::uint32_t draw_among_blocks(float limit, random_source& random) const;

  std::uint32_t size_ = 0;
  std::vector<block> blocks_;
  std::vector<float> block_minima_;  // the minimum of each block
};

}  // namespace troupe::balancing
