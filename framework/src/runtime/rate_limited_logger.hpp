// What others can make go wrong as often as they like, told to the log: a line a second at most, and how many
// there were.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/logger.hpp>

#include "runtime/clock.hpp"

namespace troupe::runtime {

/// Of one actor, whose turns come one after the other.
class rate_limited_logger {
 public:
  /// `about` begins each line: a service's name.
  rate_limited_logger(std::shared_ptr<spdlog::logger> log, std::string about)
      : log_(std::move(log)), about_(std::move(about)) {}

  void operator()(const std::string& problem, time_point now = runtime::now()) {
    (*this)(problem, *log_, now);
  }
  /// The same to another log: of the call that it is about.
  void operator()(const std::string& problem, spdlog::logger& to, time_point now = runtime::now()) {
    if (now < quiet_until_) return static_cast<void>(++left_out_);
    quiet_until_ = now + std::chrono::seconds(1);
    const auto others = std::exchange(left_out_, 0);
    if (others == 0)
      to.error("{}: {}", about_, problem);
    else
      to.error("{}: {} ({} more since the last of these lines)", about_, problem, others);
  }

 private:
  std::shared_ptr<spdlog::logger> log_;
  std::string about_;
  time_point quiet_until_{};
  std::uint64_t left_out_ = 0;
};

}  // namespace troupe::runtime
