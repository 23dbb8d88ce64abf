// The combined log of a test cluster: the log messages of all nodes and the injected faults, in one sequence.
// Thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include <spdlog/common.h>

#include <troupe/time.hpp>

namespace troupe::testing {

/// Formats a log line such as "  12.003417 cart-1       message\n". `elapsed` is the time since the test
/// started.
std::string timed_line(duration elapsed, std::string_view source, std::string_view message);

class test_log : public std::enable_shared_from_this<test_log> {
 public:
  static constexpr std::size_t max_lines = 10'000;  // older lines are dropped

  test_log();
  void add(std::string source, std::string message);
  /// Returns a sink for `log_options::sink` that adds the messages of `node` to this log.
  spdlog::sink_ptr make_sink(std::string node);
  /// Returns the lines of the nodes whose names match the glob `name_pattern`.
  std::string format(std::string_view name_pattern) const;

 private:
  struct line {
    duration elapsed;
    std::string source, message;
  };

  time_point started_;
  mutable std::mutex mutex_;
  std::deque<line> lines_;
};

}  // namespace troupe::testing
