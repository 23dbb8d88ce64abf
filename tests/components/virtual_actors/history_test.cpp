// Tests the linearizability checker by comparing it with a brute-force search over all orders of the
// operations.
#include "history.hpp"

#include <doctest/doctest.h>

#include <troupe/random.hpp>

namespace {

using namespace troupe;
using test::operation;

/// Returns true if the `remaining` operations are linearizable, starting from a register that holds `value`.
/// Tries every possible order.
bool has_valid_order(const std::vector<operation>& remaining, std::uint64_t value) {
  auto first_end = never;
  for (const auto& op : remaining) first_end = std::min(first_end, op.ended);
  for (std::size_t i = 0; i < remaining.size() && first_end != never; ++i) {
    const auto& next = remaining[i];
    if (next.began > first_end || (next.ended != never && next.value_read != value)) continue;
    auto rest = remaining;
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(i));
    if (has_valid_order(rest, next.value_written != 0 ? next.value_written : value)) return true;
  }
  return first_end == never;
}

}  // namespace

TEST_CASE("the checker reports a violation if and only if no valid order of the operations exists") {
  random_source random(1);
  int linearizable_count = 0;
  for (int round = 0; round < 30'000; ++round) {
    std::vector<operation> operations(2 + random.below(6));
    std::uint32_t written = 0;
    time_point now{};
    for (auto& op : operations) {
      op.began = (now += 2s) + 1s * random.below(6);
      if (random.below(4) > 0) op.ended = op.began + 1s * random.below(6);
      op.value_read = random.below(4) > 0 ? written : random.below(written + 2);
      if (random.below(2) > 0) op.value_written = ++written;
    }
    CAPTURE(round);
    const bool is_linearizable = has_valid_order(operations, 0);
    REQUIRE(test::find_violation(operations).empty() == is_linearizable);
    linearizable_count += is_linearizable;
  }
  CHECK((linearizable_count > 5000 && linearizable_count < 25'000));
}
