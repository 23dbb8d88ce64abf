#include "balancing/min_score_index.hpp"

#include <algorithm>

namespace troupe::balancing {

void min_score_index::reset(std::uint32_t size) {
  size_ = size;
  const std::size_t block_count = (size_ + block_size - 1) / block_size;
  block empty;
  empty.scores.fill(excluded);
  blocks_.assign(block_count, empty);
  block_minima_.assign(block_count, excluded);
  if (size > 0) blocks_.back().rows = (size - 1) % block_size / row_size + 1;
}

float min_score_index::lowest_of(const block& entries) {
  std::array<float, row_size> lanes;  // separate running minima, so that the loop can be vectorized
  std::copy_n(entries.scores.begin(), row_size, lanes.begin());
  for (std::size_t row = 1; row < entries.rows; ++row)
    for (std::size_t k = 0; k < row_size; ++k)
      lanes[k] = std::min(lanes[k], entries.scores[row * row_size + k]);
  return std::min(std::min(std::min(lanes[0], lanes[1]), std::min(lanes[2], lanes[3])),
                  std::min(std::min(lanes[4], lanes[5]), std::min(lanes[6], lanes[7])));
}

void min_score_index::set(std::uint32_t index, float score) {
  block& target = blocks_[index / block_size];
  float& lowest = block_minima_[index / block_size];
  const float old_score = target.scores[index % block_size];
  target.scores[index % block_size] = score;
  if (score <= lowest) {
    lowest = score;
  } else if (old_score <= lowest) {
    lowest = lowest_of(target);
  }
}

float min_score_index::lowest() const {
  float minimum = excluded;
  for (const float block_minimum : block_minima_) minimum = std::min(minimum, block_minimum);
  return minimum;
}

std::uint32_t min_score_index::count_within(const block& entries, float limit) {
  std::uint32_t tie_count = 0;
  for (std::size_t k = 0; k < std::size_t{entries.rows} * row_size; ++k)
    tie_count += entries.scores[k] <= limit;
  return tie_count;
}

std::uint32_t min_score_index::nth_within(const block& entries, float limit, std::uint32_t nth) {
  for (std::uint32_t k = 0; k < block_size; ++k)
    if (entries.scores[k] <= limit && nth-- == 0) return k;
  return 0;
}

std::uint32_t min_score_index::draw_within(const block& entries, float limit, random_source& random) {
  const std::uint32_t tie_count = count_within(entries, limit);
  return nth_within(entries, limit, tie_count > 1 ? random.below(tie_count) : 0);
}

// Returns a uniformly random index whose score is at most `limit`. It first tries random entries of the
// blocks that contain such a score (rejection sampling). After 256 misses, it counts all qualifying entries
// and picks one of those.
std::uint32_t min_score_index::draw_among_blocks(float limit, random_source& random) const {
  std::uint32_t tied_blocks = 0;
  for (const float block_minimum : block_minima_) tied_blocks += block_minimum <= limit;
  for (int attempt = 0; attempt < 256; ++attempt) {
    std::uint32_t nth = random.below(tied_blocks);
    std::uint32_t b = 0;
    while (block_minima_[b] > limit || nth-- > 0) ++b;
    const std::uint32_t k = random.below(block_size);
    if (blocks_[b].scores[k] <= limit) return b * block_size + k;
  }
  std::uint32_t tie_count = 0;
  for (const block& entries : blocks_) tie_count += count_within(entries, limit);
  std::uint32_t ties_to_skip = random.below(tie_count);
  std::uint32_t b = 0;
  for (; ties_to_skip >= count_within(blocks_[b], limit); ++b)
    ties_to_skip -= count_within(blocks_[b], limit);
  return b * block_size + nth_within(blocks_[b], limit, ties_to_skip);
}

min_score_index::draw_result min_score_index::draw(float tolerance, random_source& random) const {
  draw_result choice;
  std::uint32_t best_block = 0;
  float second_lowest = excluded;  // the second-lowest block minimum
  for (std::uint32_t b = 0; b < block_minima_.size(); ++b) {
    if (block_minima_[b] < choice.lowest) {
      second_lowest = choice.lowest;
      choice.lowest = block_minima_[b];
      best_block = b;
    } else {
      second_lowest = std::min(second_lowest, block_minima_[b]);
    }
  }
  if (choice.lowest == excluded) return choice;
  const float limit = choice.lowest + tolerance;
  if (second_lowest <= limit) return {draw_among_blocks(limit, random), choice.lowest, choice.lowest};
  const std::uint32_t k = draw_within(blocks_[best_block], limit, random);
  choice.index = best_block * block_size + k;
  block others = blocks_[best_block];
  others.scores[k] = excluded;
  choice.runner_up = std::min(second_lowest, lowest_of(others));
  return choice;
}

}  // namespace troupe::balancing
