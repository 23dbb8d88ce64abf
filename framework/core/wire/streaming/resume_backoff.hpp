// The backoff for resuming a stream after its replica is lost. The first resumption is immediate, and the
// delay then grows exponentially until an item arrives. After several losses without an item the stream
// fails, because it may be what crashes the replicas.
#pragma once

#include <chrono>
#include <optional>

#include <troupe/time.hpp>

namespace troupe::streaming {

class resume_backoff {
 public:
  /// The most times in a row that a stream is resumed after losing its replica.
  static constexpr unsigned max_losses = 4;

  /// Resets the backoff when an item arrives.
  void on_progress() { losses_ = 0; }
  /// Records the loss of the stream's replica. Returns the delay before resuming, or `nullopt` if the stream
  /// should fail.
  std::optional<duration> on_lost(time_point now) {
    if (now - last_loss_ > reset_interval) losses_ = 0;
    last_loss_ = now;
    if (losses_ == max_losses) return std::nullopt;
    return losses_++ == 0 ? duration{0} : initial_delay * (1u << (losses_ - 2));
  }

 private:
  static constexpr duration initial_delay = std::chrono::milliseconds(100);
  /// If the stream loses its replica twice, but further apart than this, the stream is assumed not to be the
  /// cause, and the backoff is reset.
  static constexpr duration reset_interval = std::chrono::seconds(10);

  unsigned losses_ = 0;
  time_point last_loss_{};
};

}  // namespace troupe::streaming
