// The failover policy of one stream: whether it can be resumed on another replica, after what delay, and when
// it has been idle for too long. The router (router/open_streams.hpp) reports events and acts on the results.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "streaming/resume_backoff.hpp"

namespace troupe::streaming {

/// What the IDL declares about the stream's method.
struct stream_traits {
  bool has_position = false;   // a new call can ask for the items after the last one received
  bool is_repeatable = false;  // the method is safe to execute again
  duration idle_timeout{0};    // zero: none
};

/// The state of the items that the caller has sent.
enum class upload_state : std::uint8_t {
  empty,      // the caller has sent nothing
  buffered,   // the replay buffer holds all of them
  discarded,  // they cannot be sent again
};

struct resume_decision {
  std::optional<duration> delay;  // before the next call; none: the stream fails
  std::string_view explanation;   // for the error message of a stream that fails; may be empty
};

/// One object follows a stream through all its attempts.
class resumption_policy {
 public:
  /// A replica has accepted the stream. This restarts the idle timeout.
  void on_open(const stream_traits& traits);
  void on_item() {
    ++items_;
    received_since_check_ = true;
    backoff_.progressed();
  }
  /// The number of items received, over all attempts.
  std::uint64_t items() const { return items_; }

  /// Whether another replica could continue the stream without losing or repeating items.
  bool can_resume(upload_state upload) const;
  /// The stream's replica or connection was lost, or its idle timeout expired.
  resume_decision on_lost(upload_state upload, time_point now);
  /// The call that was to resume the stream has failed. Returns the delay before the next call, or nothing if
  /// the stream fails. If the call `was_rebalancing` to one replica, any error is retried.
  std::optional<duration> on_resume_failed(code status, bool was_rebalancing, time_point now);

  bool has_idle_timeout() const { return traits_.idle_timeout != duration{0}; }
  /// Returns true if the idle timeout has expired. Call it periodically: idle time is measured between these
  /// calls, so that receiving an item needs no clock. A sender without credit is waiting for the reader, and
  /// is not idle.
  bool check_idle(bool sender_has_credit, time_point now);

 private:
  stream_traits traits_;
  resume_backoff backoff_;
  std::uint64_t items_ = 0;
  time_point idle_since_{};  // zero until the first check of this attempt
  bool received_since_check_ = false;
};

}  // namespace troupe::streaming
