// Load shedding for a gateway whose event loop is the bottleneck.
//
// A call waits for a busy loop several times: as a request, as a response, and for each downstream call of a
// service on the same node. If the loop accepts more calls than it can finish, all of them time out. The
// replicas cannot prevent that, because their own queues are short.
//
// As in CoDel (Nichols and Jacobson, "Controlling Queue Delay", 2012), the signal is a long wait in a queue
// that does not drain. Calls must also be failing, so a burst whose calls finish in time is served in full.
#pragma once

#include <functional>
#include <utility>

#include <troupe/time.hpp>

namespace troupe::gateway {

/// Each event loop has its own. It does no I/O and is not thread-safe.
class load_shedder {
 public:
  struct call_times {
    time_point arrived{};    ///< when the request reached this machine
    duration loop_delay{0};  ///< how long it then waited for the event loop
    duration timeout{0};
  };

  /// `busy_time` behaves as `net::event_loop::busy_time`.
  explicit load_shedder(std::function<duration(time_point)> busy_time) : busy_time_(std::move(busy_time)) {}

  /// Returns true if the call should be rejected.
  bool should_shed(const call_times& call, time_point now) const {
    return now < overloaded_until_ && call.loop_delay > long_wait;
  }

  /// Records the end of a unary call. Shedding starts if the call has waited long for a saturated loop, and
  /// has then used 80% of its timeout or been abandoned by its client.
  void on_call_ended(const call_times& call, bool was_abandoned, time_point now) {
    if (call.loop_delay <= long_wait || busy_time_(now) < saturation_time) return;
    if (was_abandoned || now - call.arrived > call.timeout * 4 / 5) overloaded_until_ = now + hold_time;
  }

 private:
  /// A late call alone proves nothing, because its client chooses the timeout and its replica may be slow. A
  /// loop that has only paused briefly catches up within this time.
  static constexpr duration saturation_time = std::chrono::milliseconds(500);
  /// Rejections do not extend this time, or a loop that merely pauses often would shed calls forever.
  static constexpr duration hold_time = std::chrono::seconds(10);
  /// This does not depend on the call's timeout, because a client behind a proxy may give up much earlier.
  static constexpr duration long_wait = std::chrono::milliseconds(50);

  std::function<duration(time_point)> busy_time_;
  time_point overloaded_until_{};
};

}  // namespace troupe::gateway
