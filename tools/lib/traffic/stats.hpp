// What became of any number of calls, in memory that does not grow with them.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::traffic {

/// Log-linear buckets, 256 to an octave, as in Gil Tene's HdrHistogram: times are right to 0.4%.
class histogram {
 public:
  /// A negative one counts as 0.
  void add(duration sample);
  std::uint64_t count() const { return count_; }
  /// The least time that a share `q` in [0, 1] of the samples do not exceed, rounded up; 0 without samples.
  duration quantile(double q) const;
  /// How many are shorter, to a bucket's width.
  std::uint64_t below(duration limit) const;

 private:
  std::vector<std::uint64_t> buckets_;
  std::uint64_t count_ = 0;
  duration longest_{0};
};

struct named_quantile {
  std::string_view name;
  double share;
};
/// Those that are shown, and may be expected.
inline constexpr std::array<named_quantile, 5> quantiles{
    {{"p50", .5}, {"p90", .9}, {"p99", .99}, {"p99.9", .999}, {"max", 1}}};

struct call_stats {
  std::uint64_t calls = 0;
  std::uint64_t errors = 0;
  std::map<code, std::uint64_t> errors_by_code;
  /// Of those that succeeded or missed their deadline, as in the simulator: what fails at once would make a
  /// broken replica look fast.
  histogram times;

  void add(code how, duration took);
};

}  // namespace troupe::traffic
