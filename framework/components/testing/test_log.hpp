// The combined log of a test cluster: the log messages of all nodes and the injected faults, in one sequence.
// Thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>

#include <troupe/time.hpp>

#include "base/glob.hpp"
#include "base/rpc/log_context.hpp"
#include "runtime/clock.hpp"

namespace troupe::testing {

/// Formats a log line such as "  12.003417 cart-1       message\n". `elapsed` is the time since the test
/// started.
inline std::string timed_line(duration elapsed, std::string_view source, std::string_view message) {
  return fmt::format("{:11.6f} {:12} {}\n", to_seconds(elapsed), source, message);
}

class test_log final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  static constexpr std::size_t max_lines = 10'000;  // older lines are dropped

  void add(std::string source, std::string message) {
    const std::lock_guard lock(lines_mutex_);
    if (lines_.size() == max_lines) lines_.pop_front();
    lines_.push_back({runtime::now() - started_, std::move(source), std::move(message)});
  }

  /// Returns the lines of the nodes whose names match the glob `name_pattern`.
  std::string format(std::string_view name_pattern) const {
    std::string output;
    const std::lock_guard lock(lines_mutex_);
    for (const auto& entry : lines_)
      if (glob_matches(name_pattern, entry.source))
        output += timed_line(entry.elapsed, entry.source, entry.message);
    return output;
  }

 private:
  struct line {
    duration elapsed;
    std::string source, message;
  };

  void sink_it_(const spdlog::details::log_msg& record) override {
    add(std::string(rpc::log_context::parse({record.logger_name.data(), record.logger_name.size()}).node),
        fmt::format("{}: {}", spdlog::level::to_string_view(record.level), record.payload));
  }

  void flush_() override {}

  time_point started_ = runtime::now();
  mutable std::mutex lines_mutex_;
  std::deque<line> lines_;
};

}  // namespace troupe::testing
