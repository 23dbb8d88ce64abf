// Records the outcome of every call of a load test, so that any time window can be summarized afterwards.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::load {

struct outcome {
  time_point due{};  // The scheduled send time. Latency is measured from here, to avoid coordinated omission.
  duration latency{0};
  troupe::code code = code::ok;
};

/// Statistics of one time window. Latencies cover successful calls only, and are zero if there were none.
struct summary {
  std::uint64_t calls = 0;
  std::uint64_t failed = 0;
  duration p50{0};
  duration p99{0};
  duration p999{0};
  duration max_latency{0};
  double per_second = 0;
};

/// Stores the outcome of every call, using 24 bytes of memory per call. Thread-safe.
class recorder {
 public:
  void add(const outcome& call_outcome, const std::string& error_message);

  /// Summarizes the calls that were scheduled in [`from`, `to`).
  summary summarize(time_point from, time_point to) const;
  std::uint64_t completed() const;
  std::uint64_t failed() const;
  /// Returns the error messages of the first few failed calls.
  std::vector<std::string> failures() const;

 private:
  mutable std::mutex mutex_;
  std::vector<outcome> outcomes_;
  std::uint64_t failed_ = 0;
  std::vector<std::string> failures_;
};

}  // namespace troupe::load
