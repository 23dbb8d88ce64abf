// Checks a stream of consecutive numbers for lost or duplicated items, and measures the longest pause.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include <troupe/time.hpp>

namespace troupe::load {

struct sequence {
  /// Records a received item. `number` is expected to be one more than the previous number.
  void record(std::uint64_t number, time_point now) {
    ++items;
    out_of_sequence += last && number != *last + 1 ? 1 : 0;
    last = number;
    longest_gap = std::max(longest_gap, now - last_received);
    last_received = now;
  }

  std::optional<std::uint64_t> last;  // The previous item's number. If empty, any number may come next.
  time_point last_received{};         // When the last item arrived, or when reading started.
  std::uint64_t items = 0;
  std::uint64_t out_of_sequence = 0;  // Items whose number was not the previous number plus one.
  duration longest_gap{0};
};

}  // namespace troupe::load
