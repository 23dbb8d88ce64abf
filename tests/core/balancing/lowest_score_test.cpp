// Tests for `draw_lowest`, which finds the lowest score and breaks ties uniformly at random.
#include "balancing/lowest_score.hpp"

#include <cmath>
#include <map>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::balancing;

TEST_CASE("a draw also reports the score of the runner-up") {
  random_source random(1);
  const auto draw = [&](const std::vector<float>& scores) { return draw_lowest(scores, .5f, random); };
  CHECK(draw({9, 1, 2}).index == 1);
  CHECK(draw({9, 1, 2}).runner_up == 2);
  CHECK(draw({2, 9, 1}).runner_up == 2);
  CHECK(draw({1, 9, 1}).runner_up == 1);
  CHECK(draw({excluded_score, 1}).runner_up == excluded_score);
  CHECK(draw({excluded_score, excluded_score}).index == 0);
}

TEST_CASE("scores within the tolerance are drawn uniformly and no others are drawn") {
  const std::vector<float> scores{9, 1.01f, 1.03f, 1, excluded_score, 1, 1.015f};
  random_source random(7);
  std::map<std::uint32_t, int> counts;
  for (int i = 0; i < 40'000; ++i) ++counts[draw_lowest(scores, .02f, random).index];
  CHECK(counts.size() == 4);
  for (const auto index : {1u, 3u, 5u, 6u}) CHECK(std::abs(counts[index] - 10'000) < 500);
}
