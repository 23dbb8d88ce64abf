// The state machine that decides whether a queue sheds load. A queue is patient until a deadline is missed,
// and then strict.
//
//   patient   -> strict      A request has missed its deadline because it waited.
//   strict    -> retesting   A period has ended, or nothing was rejected for a second.
//   retesting -> strict      The queue has grown by a quarter, or another deadline was missed.
//   retesting -> patient     The queue stays empty, or two more periods have ended.
//
// The retest exists for callers that send their next call when the last one ends. A rejection only makes them
// call again, so they would keep a queue strict forever. Unlike an overload, they cannot make it grow.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::admission {

/// A queue counts as overloaded for this long after it has rejected a request.
inline constexpr duration overload_hold_time = std::chrono::seconds(1);

/// Returns how long a strict queue lets a request with this timeout wait. A shorter wait would lower the
/// latency, but replicas would agree less on which user requests to shed.
constexpr duration strict_wait(duration timeout) { return timeout / 10; }

/// Does no I/O, and is not thread-safe.
class overload_state {
 public:
  /// `clock_offset` is the wall clock's time minus the steady clock's.
  explicit overload_state(duration clock_offset) : clock_offset_(clock_offset) {}

  bool is_patient() const { return phase_ == phase::patient; }
  /// Returns the longest timeout that was missed since the queue was last patient, or 0 if it is patient.
  duration missed_timeout() const { return is_patient() ? duration::zero() : missed_; }
  /// A miss proves nothing about much longer timeouts, so a late health check cannot get a batch shed.
  bool applies_to(duration timeout) const { return !is_patient() && timeout <= 2 * missed_; }
  bool is_strict_for(duration timeout) const { return phase_ == phase::strict && applies_to(timeout); }

  /// Records that waiting has cost a request with this timeout its deadline.
  void on_miss(duration timeout, time_point now) {
    if (is_patient()) missed_ = {}, max_retest_size_ = 0, began_ = now;
    missed_ = std::max(missed_, timeout);
    // A retest that began with the first backlog still in the queue would allow that size for a long time.
    if (phase_ != phase::strict) enter(phase::strict, is_patient() ? now + overload_hold_time : now);
    on_rejection(now);
  }
  void on_rejection(time_point now) {
    overloaded_until_ = now + overload_hold_time;
    last_backlog_ = now;
  }

  /// Applies the changes that depend on the time and on the `size` of the queue. Growth counts only if some
  /// request `has_waited` for longer than a strict queue allows.
  void update(std::size_t size, bool has_waited, time_point now) {
    if (has_waited) last_backlog_ = now;
    if (phase_ == phase::strict && (now >= period_end_ || now > overloaded_until_)) {
      enter(phase::retesting, now);
      // A short queue can grow that much by chance, or when the load balancer evens out the replicas' queues.
      max_retest_size_ = std::max(size + size / 4 + 3, max_retest_size_ * 9 / 10);
    }
    if (phase_ != phase::retesting) return;
    // Just after rejections, the queue may be empty only because the callers throttle.
    const bool stays_empty =
        size == 0 && now > std::max(overloaded_until_, last_backlog_ + strict_wait(missed_));
    if (has_waited && size > max_retest_size_)
      on_miss(missed_, now);
    else if (now >= period_end_ || stays_empty)
      phase_ = phase::patient;
  }

 private:
  enum class phase : std::uint8_t { patient, strict, retesting };

  /// A period is one to two timeouts, but at least a second. Periods are aligned to the wall clock, so that
  /// all replicas retest together. If one did so alone, the load balancer would keep its queue from growing.
  /// A retest raises the latency, so after four periods of overload, only every fourth one has a retest.
  void enter(phase next, time_point now) {
    phase_ = next;
    duration period(std::bit_ceil(static_cast<std::uint64_t>(std::max(missed_, overload_hold_time).count())));
    if (next == phase::strict && now - began_ > 4 * period) period *= 4;
    const time_point latest = now + period * (next == phase::strict ? 1 : 2);
    period_end_ = latest - (latest.time_since_epoch() + clock_offset_) % period;
  }

  duration clock_offset_;
  phase phase_ = phase::patient;
  duration missed_{0};
  time_point began_{}, period_end_{};
  time_point overloaded_until_{};
  time_point last_backlog_{};
  std::size_t max_retest_size_ = 0;
};

}  // namespace troupe::admission
