// A sliding anti-replay window over the sequence numbers of one sender, as in IPsec (RFC 6479).
//
// Packets can be reordered, so a number below the highest one seen may still be new. The window tracks the
// last `width` numbers individually, and treats anything older as a replay.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace troupe::security {

class replay_window {
 public:
  /// How many recent sequence numbers are tracked. A sender numbers its packets to all recipients in one
  /// sequence, so at 1,000 packets per second this tolerates one second of reordering.
  static constexpr std::uint64_t width = 1024;

  bool is_replay(std::uint64_t sequence) const {
    if (sequence >= end_) return false;
    return end_ - sequence > width || (bits_[word_index(sequence)] & bit_mask(sequence)) != 0;
  }

  void record(std::uint64_t sequence) {
    if (sequence >= end_) {
      if (sequence - end_ >= width)
        bits_.fill(0);
      else
        for (auto skipped = end_; skipped < sequence; ++skipped)
          bits_[word_index(skipped)] &= ~bit_mask(skipped);
      end_ = sequence + 1;
    }
    bits_[word_index(sequence)] |= bit_mask(sequence);
  }

 private:
  static constexpr std::size_t word_index(std::uint64_t sequence) {
    return static_cast<std::size_t>(sequence % width / 64);
  }
  static constexpr std::uint64_t bit_mask(std::uint64_t sequence) {
    return std::uint64_t{1} << (sequence % 64);
  }

  std::uint64_t end_ = 0;  // One past the highest sequence number seen.
  std::array<std::uint64_t, width / 64> bits_{};
};

}  // namespace troupe::security
