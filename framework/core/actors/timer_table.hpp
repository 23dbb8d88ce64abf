// The timers of one actor, which implement `sleep` and `with_timeout`.
//
// Most timeouts are cancelled long before they are due. The table therefore asks the event loop for a wake-up
// only at its earliest due time, and cancelling a timer frees its memory immediately.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include <troupe/time.hpp>

namespace troupe::runtime {

/// Not thread-safe: only the actor that owns the table may use it.
class timer_table {
 public:
  /// Identifies a timer by its due time and a sequence number.
  using id = std::pair<time_point, std::uint64_t>;
  /// Runs a callback on the table's actor after a delay, or earlier.
  using scheduler = std::function<void(duration, std::function<void()>)>;

  /// Must be called before the first `add`.
  void set_scheduler(scheduler schedule) { schedule_ = std::move(schedule); }

  /// Runs `callback` on the actor after `delay`, which may have any value. Throws `std::logic_error` if the
  /// table has no scheduler.
  id add(duration delay, std::function<void()> callback);
  /// Does nothing if the timer has already fired.
  void cancel(const id& timer) { timers_.erase(timer); }

 private:
  void request_wake_up(time_point current);
  void on_wake_up(time_point requested_for);

  scheduler schedule_;
  std::map<id, std::function<void()>> timers_;
  std::set<time_point> requested_wake_ups_;
  std::uint64_t next_sequence_ = 0;
};

}  // namespace troupe::runtime
