// A sliding anti-replay window over the sequence numbers of one sender, as in IPsec (RFC 6479).
//
// Packets can be reordered, so a number below the highest one seen may still be new. The window tracks the
// last `width` numbers individually, and treats anything older as a replay.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstdint>

namespace troupe::security {

class replay_window {
 public:
  /// How many recent sequence numbers are tracked. A sender numbers its packets to all recipients in one
  /// sequence, so at 1,000 packets per second this tolerates one second of reordering.
  static constexpr std::uint64_t width = 1024;

  bool is_replay(std::uint64_t sequence) const {
    if (sequence >= end_) return false;
    return end_ - sequence > width || seen_[sequence % width];
  }

  void record(std::uint64_t sequence) {
    for (auto skipped = end_; skipped < sequence && skipped - end_ < width; ++skipped)
      seen_.reset(skipped % width);
    end_ = std::max(end_, sequence + 1);
    seen_.set(sequence % width);
  }

 private:
  std::uint64_t end_ = 0;  // One past the highest sequence number seen.
  std::bitset<width> seen_;
};

}  // namespace troupe::security
