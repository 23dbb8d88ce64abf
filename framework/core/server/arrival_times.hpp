// Estimates when each request on a connection reached this machine.
//
// A busy event loop, or a process that was suspended, reads many requests late and in one batch. If the read
// time counted as the arrival time, the wait in the socket buffer would be invisible to overload control, and
// stale requests would be served ahead of fresh ones.
//
// The kernel reports when the last bytes of a batch arrived. Earlier requests are assumed to have arrived at
// the intervals at which they were sent, and each request carries its send time. The last request of an
// earlier batch is the reference:
//
//   arrival = reference.arrived + (sent - reference.sent)
//
// If both processes are on the same machine, they share a clock and the send time is used as the arrival
// time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::server {

class arrival_times {
 public:
  enum class clocks : bool { separate, shared };
  /// Starts estimating the arrival times of a batch of frames that were read from the socket at `now`.
  /// `frames` is their number, and `age` is how long before `now` their last bytes arrived. No estimated
  /// arrival time is earlier than the previous read.
  void begin_batch(std::size_t frames, time_point now, duration age, clocks clock_mode = clocks::separate) {
    clock_mode_ = clock_mode;
    frames_left_ = frames;
    reference_ = next_reference_;
    earliest_ = read_at_;
    latest_ = std::max(now - age, earliest_);
    read_at_ = now;
  }
  /// Advances to the next frame of the batch. Call it before processing each frame, even a non-request frame.
  void next_frame() { --frames_left_; }
  /// Estimates when the current frame, which must be a request, reached this machine. `sent` is its send time
  /// on the sender's clock, in microseconds modulo 2^32, or 0 if unknown.
  time_point estimate(std::uint32_t sent) {
    if (sent == 0) return latest_;
    if (clock_mode_ == clocks::shared) {
      const auto age_micros = static_cast<std::uint32_t>(to_micros(read_at_.time_since_epoch())) - sent;
      return std::clamp(read_at_ - std::chrono::microseconds(age_micros), earliest_, latest_);
    }
    next_reference_ = {sent, latest_};
    // An old reference is not used, because the two clocks drift apart. The subtraction is modulo 2^32.
    const auto offset = std::chrono::microseconds(static_cast<std::uint32_t>(sent - reference_.sent));
    if (frames_left_ == 0 || reference_.sent == 0 || offset > max_extrapolation) return latest_;
    return std::clamp(reference_.arrived + offset, earliest_, latest_);
  }

 private:
  static constexpr duration max_extrapolation = std::chrono::seconds(1);

  struct timestamps {
    std::uint32_t sent = 0;
    time_point arrived{};
  };

  clocks clock_mode_ = clocks::separate;
  std::size_t frames_left_ = 0;  // Frames from the same read that follow the current frame.
  time_point read_at_{}, earliest_{}, latest_{};
  timestamps reference_, next_reference_;  // Of the last request of an earlier batch, and of this batch.
};

}  // namespace troupe::server
