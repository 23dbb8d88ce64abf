// The combined log of a test cluster: the log messages of all nodes and the injected faults, in one sequence.
// Thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>

#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>

#include <troupe/time.hpp>

namespace troupe::testing {

/// Formats a log line such as "  12.003417 cart-1       message\n". `elapsed` is the time since the test
/// started.
std::string timed_line(duration elapsed, std::string_view source, std::string_view message);

class test_log final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  static constexpr std::size_t max_lines = 10'000;  // older lines are dropped

  test_log();
  void add(std::string source, std::string message);
  /// Returns the lines of the nodes whose names match the glob `name_pattern`.
  std::string format(std::string_view name_pattern) const;

 private:
  struct line {
    duration elapsed;
    std::string source, message;
  };

  void sink_it_(const spdlog::details::log_msg& record) override;
  void flush_() override {}

  time_point started_;
  mutable std::mutex lines_mutex_;
  std::deque<line> lines_;
};

}  // namespace troupe::testing
