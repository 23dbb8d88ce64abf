// What the nodes of a test have logged, and what was done to them, in one order. From any thread.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include <spdlog/common.h>

#include <troupe/base/time.hpp>

namespace troupe::testing {

/// "  12.003417 cart-1       what\n", with the seconds since a test began.
std::string timed_line(duration at, std::string_view who, std::string_view what);

class test_log : public std::enable_shared_from_this<test_log> {
 public:
  static constexpr std::size_t lines_max = 10'000;  // the last ones

  test_log();
  void add(std::string who, std::string what);
  /// For log_options::sink.
  spdlog::sink_ptr sink_of(std::string node);
  /// Of those whose names match the pattern.
  std::string text(std::string_view whose) const;

 private:
  struct line {
    duration at;
    std::string who, what;
  };

  time_point began_;
  mutable std::mutex mutex_;
  std::deque<line> lines_;
};

}  // namespace troupe::testing
