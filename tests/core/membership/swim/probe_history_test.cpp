// Tests for the history of recent probe outcomes, from which a node detects that it is cut off.
#include "membership/swim/probe_history.hpp"

#include <doctest/doctest.h>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE(
    "a node is cut off if it has probed at least four targets and reached fewer than two of the last five") {
  probe_history history;
  for (std::uint64_t node = 1; node <= 3; ++node) history.record({node}, probe_outcome::failed, start);
  CHECK_FALSE(history.is_cut_off(30));
  for (std::uint64_t node = 4; node <= 8; ++node) history.record({node}, probe_outcome::direct, start);
  CHECK_FALSE(history.is_cut_off(30));
  for (std::uint64_t node = 11; node <= 13; ++node) history.record({node}, probe_outcome::failed, start + 1s);
  CHECK_FALSE(history.is_cut_off(30));
  CHECK(history.is_cut_off_since(start + 1s, 30));
  CHECK_FALSE(history.is_cut_off_since(start, 30));
  history.record({14}, probe_outcome::failed, start + 2s);
  CHECK(history.is_cut_off(30));
  CHECK(history.recent_reached_count() == 1);
  // Repeated probes of the same target count once.
  for (int i = 0; i < 9; ++i) history.record({1}, probe_outcome::indirect, start + 3s);
  CHECK(history.is_cut_off(30));
  history.record({2}, probe_outcome::direct, start + 3s);
  CHECK_FALSE(history.is_cut_off(30));
  CHECK_FALSE(history.is_cut_off(0));
}

TEST_CASE("the baseline loss is the share of successful probes that succeeded only indirectly") {
  probe_history history;
  CHECK_FALSE(history.has_baseline_loss());
  // Until it has enough samples, the history assumes that packet loss is frequent.
  CHECK(history.has_frequent_loss());
  for (std::uint64_t node = 1; node <= 64; ++node)
    history.record({node},
                   node % 4 == 0   ? probe_outcome::indirect
                   : node % 4 == 1 ? probe_outcome::failed
                                   : probe_outcome::direct,
                   start);
  // Failed probes do not count, because their targets may be dead.
  CHECK(history.baseline_loss() == doctest::Approx(1. / 3).epsilon(.05));
  CHECK(history.has_frequent_loss());
  for (std::uint64_t node = 1; node <= 16; ++node) history.record({node}, probe_outcome::direct, start);
  CHECK_FALSE(history.has_frequent_loss());
}
