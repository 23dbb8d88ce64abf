// What a reader of a stream of numbers must never see: one that is missing, or comes twice.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include <troupe/base/time.hpp>

namespace troupe::load {

struct sequence {
  /// Each number is one more than the one before it.
  void came(std::uint64_t number, time_point now) {
    ++items;
    misplaced += last && number != *last + 1 ? 1 : 0;
    last = number;
    longest_gap = std::max(longest_gap, now - at);
    at = now;
  }

  std::optional<std::uint64_t> last;  // none: it may begin anywhere
  time_point at{};                    // when that came, or reading began
  std::uint64_t items = 0;
  std::uint64_t misplaced = 0;  // that did not follow the one before
  duration longest_gap{0};
};

}  // namespace troupe::load
