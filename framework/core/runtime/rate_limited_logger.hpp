// A rate-limited error logger, for errors that peers or user code can trigger at any rate. It writes at most
// one line per second and reports how many lines it suppressed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <troupe/detail/logger.hpp>
#include <troupe/time.hpp>

#include "runtime/clock.hpp"

namespace troupe::runtime {

/// Logs at most one error per second. Not thread-safe: each instance belongs to one actor.
class rate_limited_logger {
 public:
  /// `prefix`, such as a service name, starts each line.
  rate_limited_logger(std::shared_ptr<spdlog::logger> log, std::string prefix,
                      spdlog::level::level_enum level = spdlog::level::err)
      : log_(std::move(log)), prefix_(std::move(prefix)), level_(level) {}

  void operator()(const std::string& message, time_point now = runtime::now()) {
    (*this)(message, *log_, now);
  }
  /// Writes to `logger`, such as the logger of a particular call, under the same rate limit.
  void operator()(const std::string& message, spdlog::logger& logger, time_point now = runtime::now()) {
    if (now < suppress_until_) return static_cast<void>(++suppressed_count_);
    suppress_until_ = now + std::chrono::seconds(1);
    const auto suppressed = std::exchange(suppressed_count_, 0);
    if (suppressed == 0)
      logger.log(level_, "{}: {}", prefix_, message);
    else
      logger.log(level_, "{}: {} ({} earlier errors suppressed)", prefix_, message, suppressed);
  }

 private:
  std::shared_ptr<spdlog::logger> log_;
  std::string prefix_;
  spdlog::level::level_enum level_;
  time_point suppress_until_{};
  std::uint64_t suppressed_count_ = 0;
};

}  // namespace troupe::runtime
