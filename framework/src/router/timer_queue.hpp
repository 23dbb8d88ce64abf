// What the router is to run later, for handlers that sleep and for itself.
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
  void add(channel_impl::later what) { later_.push(std::move(what)); }
  /// `never` where there is nothing.
  time_point next() const { return later_.empty() ? never : later_.top().due; }
  void run_due(time_point now, runtime::rate_limited_logger& log_error) {
    while (next() <= now) {
      auto due = later_.top();
      later_.pop();
      if (due.home)
        due.home->post(std::move(due.what));
      else if (due.runs_user_code)
        run_callback(due.what, log_error);
      else
        due.what();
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

  struct comes_later {
    bool operator()(const channel_impl::later& a, const channel_impl::later& b) const {
      return a.due > b.due;
    }
  };
  std::priority_queue<channel_impl::later, std::vector<channel_impl::later>, comes_later> later_;
};

}  // namespace troupe::router
