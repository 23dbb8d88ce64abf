// Load shedding for a gateway whose event loop is the bottleneck.
//
// A call waits for a busy loop several times: as a request, as a response, and for each downstream call of a
// service on the same node. If the loop accepts more calls than it can finish, all of them time out. The
// replicas cannot prevent that, because their own queues are short.
//
// As in CoDel (Nichols and Jacobson, "Controlling Queue Delay", 2012), the signal is how long a request has
// waited. A long wait alone rejects nothing, so a burst whose calls finish in time is served in full.
#pragma once

#include <algorithm>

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

  /// Returns true if the call should be rejected.
  bool should_shed(const call_times& call, time_point now) const {
    return now < overloaded_until_ && has_waited_long(call);
  }

  /// Records the end of a unary call, whatever its outcome. A call that has waited long, and has then used
  /// 80% of its timeout, starts the shedding.
  void on_call_ended(const call_times& call, time_point now) {
    if (has_waited_long(call) && now - call.arrived > call.timeout * 4 / 5)
      overloaded_until_ = now + hold_time;
  }

 private:
  /// Rejections do not extend this time, or a loop that merely pauses often would shed calls forever.
  static constexpr duration hold_time = std::chrono::seconds(10);

  /// The floor exempts the ordinary delays of a loop, even for calls with short timeouts.
  static bool has_waited_long(const call_times& call) {
    return call.loop_delay > std::max<duration>(call.timeout / 20, std::chrono::milliseconds(50));
  }

  time_point overloaded_until_{};
};

}  // namespace troupe::gateway
