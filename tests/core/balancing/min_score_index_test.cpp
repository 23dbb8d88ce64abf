// Tests for `min_score_index`, which tracks the lowest score and breaks ties uniformly at random.
#include "balancing/min_score_index.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::balancing;

namespace {

min_score_index make_index(std::uint32_t size, float score) {
  min_score_index scores;
  scores.reset(size);
  for (std::uint32_t i = 0; i < size; ++i) scores.set(i, score);
  return scores;
}

/// Calls `scores.draw` `draws` times, and returns how often each index was selected.
std::map<std::uint32_t, int> count_draws(const min_score_index& scores, float tolerance, int draws) {
  random_source random(7);
  std::map<std::uint32_t, int> counts;
  for (int i = 0; i < draws; ++i) ++counts[scores.draw(tolerance, random).index];
  return counts;
}

/// Checks that the draws are spread uniformly: `counts` must have `expected_size` entries, each within five
/// standard deviations of the mean.
void check_uniform(const std::map<std::uint32_t, int>& counts, std::size_t expected_size, int draws) {
  CHECK(counts.size() == expected_size);
  const double mean = static_cast<double>(draws) / static_cast<double>(expected_size);
  for (const auto& entry : counts) {
    CAPTURE(entry.first);
    CHECK(std::abs(entry.second - mean) < 5 * std::sqrt(mean));
  }
}

}  // namespace

TEST_CASE("nothing is drawn if every entry is excluded") {
  random_source random(1);
  min_score_index scores;
  CHECK(scores.lowest() == min_score_index::excluded);
  CHECK(scores.draw(.02f, random).lowest == min_score_index::excluded);
  scores.reset(100);
  CHECK(scores.size() == 100);
  CHECK(scores[99] == min_score_index::excluded);
  CHECK(scores.lowest() == min_score_index::excluded);
  CHECK(scores.draw(.02f, random).lowest == min_score_index::excluded);
  scores.set(70, 1);
  scores.set(70, min_score_index::excluded);
  CHECK(scores.draw(.02f, random).lowest == min_score_index::excluded);
}

TEST_CASE("the lowest score stays correct under random updates") {
  for (const std::uint32_t size : {1u, 63u, 64u, 65u, 1000u}) {
    CAPTURE(size);
    random_source random(size);
    min_score_index scores;
    scores.reset(size);
    std::vector<float> expected(size, min_score_index::excluded);
    for (int step = 0; step < 2000; ++step) {
      const std::uint32_t i = random.below(size);
      expected[i] =
          random.below(5) == 0 ? min_score_index::excluded : static_cast<float>(random.below(50)) - 1;
      scores.set(i, expected[i]);
      REQUIRE(scores[i] == expected[i]);
      const float lowest = *std::min_element(expected.begin(), expected.end());
      REQUIRE(scores.lowest() == lowest);
      const auto drawn = scores.draw(0, random);
      REQUIRE(drawn.lowest == lowest);
      if (lowest != min_score_index::excluded) REQUIRE(expected[drawn.index] == lowest);
    }
  }
}

TEST_CASE("a reset discards all scores") {
  auto scores = make_index(200, 3);
  scores.reset(60);
  CHECK(scores.size() == 60);
  CHECK(scores[59] == min_score_index::excluded);
  CHECK(scores.lowest() == min_score_index::excluded);
}

TEST_CASE("a draw also reports the score of the runner-up") {
  random_source random(1);
  auto scores = make_index(200, 9);
  scores.set(10, 1);
  SUBCASE("the runner-up is next to the winner") { scores.set(11, 2); }
  SUBCASE("the runner-up is far after the winner") { scores.set(150, 2); }
  SUBCASE("the runner-up is far before the winner") {
    scores.set(10, 9);
    scores.set(190, 1);
    scores.set(3, 2);
  }
  CHECK(scores.draw(.5f, random).lowest == 1);
  CHECK(scores.draw(.5f, random).runner_up == 2);
}

TEST_CASE("a single eligible entry has no runner-up") {
  random_source random(1);
  min_score_index scores;
  scores.reset(100);
  scores.set(80, 1);
  CHECK(scores.draw(.5f, random).index == 80);
  CHECK(scores.draw(.5f, random).runner_up == min_score_index::excluded);
}

TEST_CASE("entries within the tolerance are drawn uniformly and no others are drawn") {
  constexpr int draws = 40'000;
  auto scores = make_index(1280, 9);
  SUBCASE("the tied entries are adjacent") {
    for (std::uint32_t i = 0; i < 10; ++i) scores.set(i, 1 + static_cast<float>(i) * .001f);
    check_uniform(count_draws(scores, .02f, draws), 10, draws);
  }
  SUBCASE("the tied entries are far apart") {
    for (std::uint32_t i = 0; i < 20; ++i) scores.set(64 * i + i, 1);
    check_uniform(count_draws(scores, .02f, draws), 20, draws);
  }
  SUBCASE("the tied entries are dense in one range and sparse elsewhere") {
    for (std::uint32_t i = 0; i < 30; ++i) scores.set(i, 1);
    scores.set(700, 1);
    scores.set(1279, 1);
    check_uniform(count_draws(scores, .02f, draws), 32, draws);
  }
  SUBCASE("all entries are tied") { check_uniform(count_draws(scores, .02f, draws), 1280, draws); }
  SUBCASE("an entry just outside the tolerance is never drawn") {
    scores.set(5, 1);
    scores.set(900, 1.03f);
    CHECK(count_draws(scores, .02f, 100) == std::map<std::uint32_t, int>{{5, 100}});
  }
}
