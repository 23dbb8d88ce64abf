// Credit-based flow control for streams, which provides backpressure. The sender spends credit on each item,
// and the receiver returns the credit as it reads the items. The receiver also enlarges the window if the
// window limits throughput.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe::streaming {

/// The number of bytes that the sender may still send, including frame headers. Both ends of a stream track
/// this credit.
class stream_window {
 public:
  /// The initial window in bytes. `initial_size` returns less if the receiver has many open streams.
  static constexpr std::uint32_t default_initial_size = 256u << 10;
  /// The most credit that a sender can accumulate.
  static constexpr std::size_t max_size = 4u << 20;

  /// Returns the initial window of a new stream whose receiver already has `other_streams` open. Once there
  /// are many streams, each new one gets an equal share of 16 MiB, but at least 16 KiB.
  static constexpr std::uint32_t initial_size(std::size_t other_streams) {
    constexpr std::size_t shared_budget = 16u << 20;
    constexpr std::size_t min_size = 16u << 10;
    // Returning early avoids a division in the common case.
    if (other_streams < shared_budget / default_initial_size) return default_initial_size;
    return static_cast<std::uint32_t>(std::max(shared_budget / (other_streams + 1), min_size));
  }

  explicit stream_window(std::size_t initial_credit = default_initial_size)
      : credit_(static_cast<std::int64_t>(initial_credit)) {}

  /// Returns true if another item may be sent. Any remaining credit is enough, so that an item larger than
  /// the window can still pass.
  bool has_credit() const { return credit_ > 0; }
  void consume(std::size_t bytes) { credit_ -= static_cast<std::int64_t>(bytes); }
  void add_credit(std::size_t bytes) {
    credit_ = std::min(credit_ + static_cast<std::int64_t>(bytes), static_cast<std::int64_t>(max_size));
  }

 private:
  std::int64_t credit_;
};

/// Decides when the receiver grants credit. Each function returns the bytes of credit to grant now, or 0.
class receive_window {
 public:
  /// `window` is the stream's initial window in bytes.
  explicit receive_window(std::uint32_t window = stream_window::default_initial_size) : window_(window) {}

  /// Records that the reader consumed `bytes`. Grants nothing until half a window has accumulated.
  std::size_t on_read(std::size_t bytes) {
    read_since_drained_ =
        static_cast<std::uint32_t>(std::min<std::size_t>(read_since_drained_ + bytes, max_window));
    pending_credit_ += static_cast<std::uint32_t>(bytes);
    return pending_credit_ < window_ / 2 ? 0 : std::exchange(pending_credit_, 0);
  }
  /// Grows the window if it limits throughput, and returns the extra credit. Called when the reader has
  /// emptied its queue. If the reader consumed at least half a window since the queue was last empty, it is
  /// keeping up with the sender, so the window is doubled, up to `max_window`.
  std::size_t on_drained() {
    const auto bytes_read = std::exchange(read_since_drained_, 0u);
    if (bytes_read < window_ / 2 || window_ >= max_window) return 0;
    return std::exchange(window_, 2 * window_);
  }

 private:
  static constexpr std::uint32_t max_window = 1u << 20;

  std::uint32_t window_;
  /// Bytes that have been read but not yet returned to the sender as credit. Always less than half a window
  /// plus one item.
  std::uint32_t pending_credit_ = 0;
  /// Bytes read since the reader last emptied its queue, capped at `max_window`.
  std::uint32_t read_since_drained_ = 0;
};

}  // namespace troupe::streaming
