// The counters of a port's requests and connections. They do no I/O.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/metric.hpp"
#include "http/port/request_outcome.hpp"

namespace troupe::http {

/// The requests of one event loop. Only `collect` may be called on another thread.
class request_counters {
 public:
  /// Returns the label that was added for `path`, or else `unknown`.
  method_label find_label(std::string_view path) const;
  /// Returns the label for `path`, and adds it if it is new. Labels are never removed, so a client must not
  /// be able to make up any of the arguments.
  method_label add_label(std::string_view path, std::string_view service, std::string_view method);
  /// Allocates memory only for the first request of a series.
  void count(const request_outcome& outcome);
  void collect(metric_set& metrics, const std::string& port) const;

 private:
  struct series {
    unsigned status;
    code error_code;
    end_reason reason;
    std::uint64_t count;
  };
  struct method_series {
    std::string service, method;
    std::vector<series> outcomes;
  };

  std::map<std::string, method_label, std::less<>> labels_;
  mutable std::mutex mutex_;  // guards `methods_`; only a scrape competes with the event loop for it
  std::vector<method_series> methods_{{"unknown", "unknown", {}}};  // indexed by `method_label`
};

/// Thread-safe.
class port_metrics {
 public:
  /// Returns the counters for one more event loop. They live as long as this object.
  request_counters& add_loop();
  void count_accepted() { ++accepted_; }
  /// Must be called once for each accepted connection.
  void count_closed(end_reason reason) { ++closed_[static_cast<std::size_t>(reason)]; }
  /// `port` is the value for the label of that name.
  void collect(metric_set& metrics, const std::string& port) const;

 private:
  std::atomic<std::uint64_t> accepted_{0};
  std::array<std::atomic<std::uint64_t>, end_reason_names.size()> closed_{};
  mutable std::mutex mutex_;  // guards `loops_`
  std::list<request_counters> loops_;
};

}  // namespace troupe::http
