// The failover policy of one stream: whether it can be resumed on another replica, after what delay, and when
// it has been idle for too long. The router (router/open_streams.hpp) reports events and acts on the results.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::streaming {

/// The backoff for resuming a stream after its replica is lost. The first resumption is immediate, and the
/// delay then grows exponentially until an item arrives. After several losses without an item the stream
/// fails, because it may be what crashes the replicas.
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

/// The properties of the stream's method, as declared in the IDL.
struct stream_traits {
  bool has_position = false;   // a new call can request the items after the last one received
  bool is_idempotent = false;  // the method is safe to execute again
  duration idle_timeout{0};    // zero disables the idle timeout
};

/// Whether the items that the caller has streamed to the server can be replayed to another replica.
enum class upload_state : std::uint8_t {
  empty,      // the caller has sent nothing
  buffered,   // the replay buffer holds all sent items
  discarded,  // the sent items can no longer be replayed
};

struct resume_decision {
  std::optional<duration> delay;  // the delay before resuming; empty if the stream fails
  std::string_view explanation;   // added to the error message if the stream fails; may be empty
};

/// The same object is used for all of a stream's attempts.
class resumption_policy {
 public:
  /// Records that a replica has accepted the stream, and restarts the idle timeout.
  void on_open(const stream_traits& traits);
  void on_item() {
    ++items_;
    received_since_check_ = true;
    backoff_.on_progress();
  }
  /// Records that a live replica has ended the stream because its virtual actor was deactivated. The stream
  /// is not the cause, so this does not count as one of the losses after which it fails.
  void on_actor_deactivated() { backoff_.on_progress(); }
  /// The number of items received, over all attempts.
  std::uint64_t items() const { return items_; }

  /// Returns true if another replica could continue the stream without losing or duplicating items.
  bool can_resume(upload_state upload) const;
  /// Decides whether and when to resume after the replica or connection was lost, or the idle timeout
  /// expired.
  resume_decision on_lost(upload_state upload, time_point now);
  /// Handles the failure of a call that was meant to resume the stream. Returns the delay before the next
  /// call, or `nullopt` if the stream fails. Normally only transient errors are retried. `was_rebalancing`
  /// means that the call tried to move the stream to one specific replica. Any error is then retried, because
  /// another replica may succeed.
  std::optional<duration> on_resume_failed(code status, bool was_rebalancing, time_point now);

  bool has_idle_timeout() const { return traits_.idle_timeout != duration{0}; }
  /// Returns true if the idle timeout has expired. Call this periodically. Idle time is measured between
  /// these calls, so that receiving an item does not read the clock. A sender without flow-control credit is
  /// waiting for the reader and does not count as idle.
  bool check_idle(bool sender_has_credit, time_point now);

 private:
  stream_traits traits_;
  resume_backoff backoff_;
  std::uint64_t items_ = 0;
  time_point idle_since_{};  // zero until the first `check_idle` for the current attempt
  bool received_since_check_ = false;
};

}  // namespace troupe::streaming
