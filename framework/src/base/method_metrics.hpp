// Cumulative per-method call counters and latency histograms, from which metrics are exported.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

struct method_totals {
  /// Inclusive upper bounds of the latency buckets. One more bucket counts all longer durations.
  static constexpr std::array bucket_bounds = {
      duration(50us),  duration(100us), duration(250us),  duration(500us), duration(1ms),   duration(2500us),
      duration(5ms),   duration(10ms),  duration(25ms),   duration(50ms),  duration(100ms), duration(250ms),
      duration(500ms), duration(1s),    duration(2500ms), duration(5s),    duration(10s)};

  std::uint64_t method = 0;                        // identifies the method in `totals_for`
  std::string name;                                // empty if unknown
  std::array<std::uint64_t, 17> counts_by_code{};  // indexed by status code
  std::array<std::uint64_t, bucket_bounds.size() + 1> bucket_counts{};
  duration total_duration{0};  // sum of all recorded durations

  void record_status(code status) { ++counts_by_code[static_cast<std::size_t>(status)]; }
  void record_duration(duration elapsed) {
    ++bucket_counts[bucket_of(elapsed)];
    total_duration += elapsed;
  }

 private:
  static std::size_t bucket_of(duration elapsed) {
    const std::size_t lowest =
        lowest_buckets[static_cast<std::size_t>(std::bit_width(static_cast<std::uint64_t>(elapsed.count())))];
    return lowest + (lowest < bucket_bounds.size() && elapsed > bucket_bounds[lowest] ? 1 : 0);
  }
  /// A lookup table that lets `bucket_of` avoid a search. Entry N is the first bucket that can hold a
  /// duration whose nanosecond count has N significant bits. Each bound is at least twice the previous one,
  /// so such a duration belongs to that bucket or the next.
  static constexpr auto lowest_buckets = [] {
    std::array<std::uint8_t, 65> lowest{};
    for (std::size_t bits = 1; bits < lowest.size(); ++bits)
      for (const auto bound : bucket_bounds)
        if (static_cast<std::uint64_t>(bound.count()) < std::uint64_t{1} << (bits - 1)) ++lowest[bits];
    return lowest;
  }();
};

class method_metrics {
 public:
  /// Caps the number of entries, so that memory use is bounded even if a remote caller sends arbitrary method
  /// numbers. Methods beyond the limit share the last entry.
  static constexpr std::size_t max_methods = 256;

  /// Returns the entry for `method`, creating it with `name` if necessary. Takes O(1) time if `method` is the
  /// same as in the previous call, and O(methods) otherwise.
  method_totals& totals_for(std::uint64_t method, std::string_view name = {}) {
    if (last_index_ < methods_.size() && methods_[last_index_].method == method) return methods_[last_index_];
    last_index_ = 0;
    while (last_index_ < methods_.size() && methods_[last_index_].method != method) ++last_index_;
    if (last_index_ == methods_.size()) {
      if (last_index_ == max_methods) return methods_[last_index_ = max_methods - 1];
      methods_.push_back({.method = method, .name = std::string(name)});
    }
    return methods_[last_index_];
  }
  const std::vector<method_totals>& methods() const { return methods_; }

 private:
  std::vector<method_totals> methods_;
  std::size_t last_index_ = 0;
};

}  // namespace troupe
