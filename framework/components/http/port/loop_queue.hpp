// Overload control for the HTTP requests that wait for one event loop, first in their sockets and then for
// their turn. Like a service's queue, it is patient until a deadline is missed, and then strict.
//
// A rejection costs up to half as much as a call, so rejecting all of the excess would leave no time for
// calls. A strict queue therefore closes the connection of each call that has waited too long, and throttles
// the listener, so that the kernel drops the excess. Only the requests of a busy HTTP/2 connection are
// rejected as they arrive. That is cheap, and unread ones would use up their timeouts in the client's queue.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include <troupe/time.hpp>

#include "admission/overload_state.hpp"

namespace troupe::http {

/// Does no I/O, and is not thread-safe.
class loop_queue {
 public:
  /// The number of one connection's requests that wait for their turn.
  using waiting_count = std::size_t;
  /// Empty unless the client has stated a timeout.
  using stated_timeout = std::optional<duration>;
  struct limits {
    std::size_t max_calls, max_concurrent_streams;
  };

  /// `busy_time` behaves as `net::event_loop::busy_time`. See `overload_state` for `clock_offset`.
  loop_queue(limits config, std::function<duration(time_point)> busy_time, duration clock_offset)
      : limits_(config), busy_time_(std::move(busy_time)), state_(clock_offset) {}

  void push(waiting_count& connection) { ++size_, waiting_connections_ += connection++ == 0; }
  void pop(waiting_count& connection) { --size_, waiting_connections_ -= --connection == 0; }
  std::size_t size() const { return size_; }
  /// Records that a request gets its turn.
  void on_start(duration waited, stated_timeout timeout, time_point now);
  /// Records that a request has timed out, or that its client has given up, at this `age`. Returns true if
  /// its wait was to blame, in which case the queue is now strict.
  bool on_timeout(duration waited, duration age, stated_timeout timeout, time_point now);
  void on_response() { timeouts_in_a_row_ = 0; }

  /// Returns true if a new request must be rejected, because its connection has its share of a strict queue.
  bool rejects_arrival(waiting_count connection, stated_timeout timeout, time_point now);
  /// Returns by how much a request has waited for longer than a strict queue allows, or 0 if it may run.
  /// The result is at most the allowed wait.
  duration excess_wait(duration waited, stated_timeout timeout, time_point now);

 private:
  duration allowed_wait() const;
  bool is_saturated(time_point now) const;
  /// `length` is that of the queue, as a multiple of the allowed wait.
  void update(double length, stated_timeout timeout, time_point now);
  void on_miss(stated_timeout timeout, time_point now);

  limits limits_;
  std::function<duration(time_point)> busy_time_;
  admission::overload_state state_;
  std::size_t size_ = 0, waiting_connections_ = 0, timeouts_in_a_row_ = 0;
  double max_retest_length_ = 1;
  double recent_starts_ = 0;  // a decaying count over the allowed wait, as of `last_start_`
  time_point last_start_{};
};

}  // namespace troupe::http
