// A min-heap of delayed callbacks, driven by the router's timer. It implements `context::sleep` and delayed
// router work, such as resuming a stream after a backoff.
#pragma once

#include <exception>
#include <functional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/time.hpp>

#include "router/channel_impl.hpp"
#include "runtime/rate_limited_logger.hpp"

namespace troupe::router {

class timer_queue {
 public:
  void add(channel_impl::delayed_callback entry) { heap_.push(std::move(entry)); }
  /// Returns the earliest due time, or `never` if the queue is empty.
  time_point next() const { return heap_.empty() ? never : heap_.top().due; }
  void run_due(time_point now, runtime::rate_limited_logger& log_error) {
    while (next() <= now) {
      auto entry = heap_.top();
      heap_.pop();
      if (entry.queue)
        entry.queue->post(std::move(entry.callback));
      else if (entry.runs_user_code)
        run_callback(entry.callback, log_error);
      else
        entry.callback();
    }
  }

 private:
  static void run_callback(const std::function<void()>& callback, runtime::rate_limited_logger& log_error) {
    try {
      callback();
    } catch (const std::exception& failure) {
      log_error(std::string("a stream callback threw an exception: ") + failure.what());
    } catch (...) {
      log_error("a stream callback threw an exception that does not derive from std::exception");
    }
  }

  struct is_due_later {
    bool operator()(const channel_impl::delayed_callback& left,
                    const channel_impl::delayed_callback& right) const {
      return left.due > right.due;
    }
  };
  std::priority_queue<channel_impl::delayed_callback, std::vector<channel_impl::delayed_callback>,
                      is_due_later>
      heap_;
};

}  // namespace troupe::router
