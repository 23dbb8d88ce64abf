// How much of a stream may be under way. Who sends it spends credit, and who reads it gives more: as much as
// was read, and beyond that where the reader has to wait for a writer that keeps up.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe::streaming {

/// Credit, as both ends count it: in bytes of frames, their headers included.
class stream_window {
 public:
  /// What a stream begins with, unless it is one of many.
  static constexpr std::uint32_t first = 256u << 10;
  /// More than so much is not saved up.
  static constexpr std::size_t most = 4u << 20;

  /// What the next one begins with beside so many others of the same reader: before it has read anything they
  /// fill 16 MiB of its memory, and then 16 KiB each.
  static constexpr std::uint32_t beside(std::size_t others) {
    constexpr std::size_t shared = 16u << 20;
    constexpr std::size_t least = 16u << 10;
    if (others < shared / first) return first;  // asked for each request: no division where there are few
    return static_cast<std::uint32_t>(std::max(shared / (others + 1), least));
  }

  explicit stream_window(std::size_t begins_with = first) : left_(static_cast<std::int64_t>(begins_with)) {}

  /// Whether another item may be sent: as long as any credit is left, so that one of any length passes.
  bool is_open() const { return left_ > 0; }
  void sent(std::size_t bytes) { left_ -= static_cast<std::int64_t>(bytes); }
  void credited(std::size_t bytes) {
    left_ = std::min(left_ + static_cast<std::int64_t>(bytes), static_cast<std::int64_t>(most));
  }

 private:
  std::int64_t left_;
};

/// When a reader gives credit, and how much: each gives what there is to tell now, or nothing.
class receive_window {
 public:
  /// What the stream began with.
  explicit receive_window(std::uint32_t window = stream_window::first) : window_(window) {}

  std::size_t read(std::size_t bytes) {
    since_wait_ = static_cast<std::uint32_t>(std::min<std::size_t>(since_wait_ + bytes, widest));
    untold_ += static_cast<std::uint32_t>(bytes);
    return untold_ < window_ / 2 ? 0 : std::exchange(untold_, 0);
  }
  /// It has read all that there is. Where that was much, its writer had to wait for it: the window is too
  /// small for the way between them.
  std::size_t waits() {
    const auto read = std::exchange(since_wait_, 0u);
    if (read < window_ / 2 || window_ >= widest) return 0;
    return std::exchange(window_, 2 * window_);
  }

 private:
  static constexpr std::uint32_t widest = 1u << 20;

  std::uint32_t window_;
  std::uint32_t untold_ = 0;      // less than half of that, and one item
  std::uint32_t since_wait_ = 0;  // or `widest`, where it is more
};

}  // namespace troupe::streaming
