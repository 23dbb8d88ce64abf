// When the requests of one link reached this machine: a busy event loop, or a process that was stopped, reads
// many at once, and late.
//
// The kernel tells when the last of the bytes came. Those before it came as far apart as they were sent,
// which their sender's clock says: its time when the last request of an earlier look came is known, and the
// rest follows from the difference. So a queue in front of the server is seen as what it is, and what has
// become too old in it is not served before what has just come.
//
// Where both are on one machine the sender's clock is this one, and says when each was sent, which is when it
// came.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::server {

class arrival_times {
 public:
  enum class clocks : bool { apart, shared };
  /// So many frames were read at `now`, and their last bytes came `age` ago. Not before the look that came
  /// before.
  void read(std::size_t frames, time_point now, duration age, clocks how = clocks::apart) {
    clocks_ = how;
    left_ = frames;
    known_ = next_;
    earliest_ = read_at_;
    latest_ = std::max(now - age, earliest_);
    read_at_ = now;
  }
  /// The next one of them is looked at.
  void next() { --left_; }
  /// It is a request. `sent`: us by its sender's clock, modulo 2^32; 0: it does not tell.
  time_point of(std::uint32_t sent) {
    if (sent == 0) return latest_;
    if (clocks_ == clocks::shared) {
      const auto ago = static_cast<std::uint32_t>(to_micros(read_at_.time_since_epoch())) - sent;
      return std::clamp(read_at_ - std::chrono::microseconds(ago), earliest_, latest_);
    }
    next_ = {sent, latest_};
    // Modulo 2^32, too. Over a longer time clocks that go differently say nothing.
    const auto later = std::chrono::microseconds(static_cast<std::uint32_t>(sent - known_.sent));
    if (left_ == 0 || known_.sent == 0 || later > trusted_for) return latest_;
    return std::clamp(known_.arrived + later, earliest_, latest_);
  }

 private:
  static constexpr duration trusted_for = std::chrono::seconds(1);

  struct request {
    std::uint32_t sent = 0;
    time_point arrived{};
  };

  clocks clocks_ = clocks::apart;
  std::size_t left_ = 0;  // of the frames, after this one
  time_point read_at_{}, earliest_{}, latest_{};
  request known_, next_;  // the last one of the look before, and of this one
};

}  // namespace troupe::server
