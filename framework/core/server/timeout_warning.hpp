// The warning that the log and the dashboard show if a service's handlers keep timing out, and overload
// control cannot stop that.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <utility>

#include <troupe/time.hpp>

namespace troupe::server {

/// Not thread-safe.
class timeout_warning {
 public:
  /// Records another timeout of such a method. Returns true if the warning is new, and should be logged.
  bool record(const std::string& method, time_point now) {
    return now >= std::exchange(ends_[method], now + std::chrono::minutes(1));
  }

  /// Returns the methods and the remedy, or an empty string if the timeouts ended over a minute ago.
  std::string text_at(time_point now, bool has_actors) const {
    std::string methods;
    for (const auto& [method, end] : ends_)
      if (now < end) methods += (methods.empty() ? "" : ", ") + method;
    if (methods.empty()) return {};
    if (has_actors)
      return "over 10% of the calls to " + methods +
             " keep timing out. Run `troupe actor stats` to see whether the store is slow or an actor is "
             "busy";
    return "over 10% of the handlers of " + methods +
           " keep timing out. If they wait for an overloaded dependency, set hosting.max_concurrency. If "
           "they wait for events, declare $Troupe.longPoll. Otherwise, check their dependencies or raise "
           "the timeout";
  }

 private:
  std::map<std::string, time_point> ends_;
};

}  // namespace troupe::server
