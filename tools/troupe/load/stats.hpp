// Call counts and latency histograms, whose memory use does not grow with the number of calls.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::load {

/// A log-linear latency histogram like Gil Tene's HdrHistogram. It has 256 buckets per power of two, so the
/// relative error is at most 0.4%.
class histogram {
 public:
  /// A negative sample counts as 0.
  void add(duration sample);
  std::uint64_t count() const { return count_; }
  /// Returns the `q`-quantile, for `q` in [0, 1], or 0 if there are no samples. The value is rounded up to
  /// its bucket's upper bound, but never exceeds the largest sample.
  duration quantile(double q) const;
  /// Returns the number of samples below `limit`, accurate to the width of a bucket.
  std::uint64_t count_below(duration limit) const;

 private:
  std::vector<std::uint64_t> buckets_;
  std::uint64_t count_ = 0;
  duration max_sample_{0};
};

struct named_quantile {
  std::string_view name;
  double fraction;
};
/// The latency quantiles that load test reports show, and that pass/fail thresholds such as "p99=2ms" can
/// name.
inline constexpr std::array<named_quantile, 5> quantiles{
    {{"p50", .5}, {"p90", .9}, {"p99", .99}, {"p99.9", .999}, {"max", 1}}};

struct call_stats {
  std::uint64_t calls = 0;
  std::uint64_t errors = 0;
  std::map<code, std::uint64_t> errors_by_code;
  /// The latencies of calls that succeeded or exceeded their deadline. Other failures are excluded, because
  /// fast failures would make a broken replica look fast.
  histogram latencies;

  void add(code status, duration latency);
};

}  // namespace troupe::load
