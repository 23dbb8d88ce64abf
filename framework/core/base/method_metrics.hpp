// Cumulative per-method call counters and latency histograms, from which metrics are exported.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/duration_histogram.hpp"

namespace troupe {

inline constexpr std::array<duration, 17> call_latency_bounds = {
    50us, 100us, 250us, 500us, 1ms, 2500us, 5ms, 10ms, 25ms, 50ms, 100ms, 250ms, 500ms, 1s, 2500ms, 5s, 10s};

struct method_totals : duration_histogram<call_latency_bounds> {
  std::uint64_t method = 0;                        // identifies the method in `totals_for`
  std::string name;                                // empty if unknown
  std::array<std::uint64_t, 17> counts_by_code{};  // indexed by status code

  void record_status(code status) { ++counts_by_code[static_cast<std::size_t>(status)]; }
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
      methods_.push_back({{}, method, std::string(name)});
    }
    return methods_[last_index_];
  }
  const std::vector<method_totals>& methods() const { return methods_; }

 private:
  std::vector<method_totals> methods_;
  std::size_t last_index_ = 0;
};

}  // namespace troupe
