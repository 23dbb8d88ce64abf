// Distinguishes the wrong verdicts that a running node is dead from the correct ones across a partition.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "network.hpp"

namespace troupe::simulator {

class verdict_judge {
 public:
  /// A verdict rests on what happened before it, so a fault excuses it for this long after its end.
  static constexpr duration memory = std::chrono::seconds(5);

  /// Call this with the state of the network just before its faults change.
  void remember(const network& links, time_point now);
  /// Returns true if `subject` can exchange packets with most of the `responsive` nodes, and with `observer`
  /// or one of its neighbors.
  bool is_wrong(std::uint32_t observer, std::uint32_t subject, const std::vector<std::uint32_t>& responsive,
                const network& links, time_point now) const;

 private:
  std::deque<std::pair<time_point, network>> past_;  // each state with the time at which it ended
};

}  // namespace troupe::simulator
