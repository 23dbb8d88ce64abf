// Cumulative request metrics of one service, broken down by calling service. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/time.hpp>

#include "base/name_validation.hpp"

namespace troupe::server {

struct caller_metrics {
  std::string service;  // Empty for calls that were not made by a service.
  std::uint64_t completed = 0, failed = 0;
  std::uint64_t cancelled = 0;      // Included in `failed`.
  duration total_duration{0};       // From arrival to completion, summed over executed requests.
  duration background_duration{0};  // The part of `total_duration` for which no request of the caller waited.
};

class caller_metrics_table {
 public:
  /// The maximum number of distinct caller names in the metrics. A limit is needed because a client can claim
  /// any service name. Further names and invalid names are counted under `other_label`.
  static constexpr std::size_t max_callers = 64;
  static constexpr std::string_view other_label = "(other)";

  /// Returns the entry for `service`, creating it if necessary. Takes O(1) if the previous lookup was for the
  /// same service, and O(n) otherwise.
  caller_metrics& get_or_add(std::string_view service) {
    if (last_index_ < entries_.size() && entries_[last_index_].service == service)
      return entries_[last_index_];
    last_index_ = 0;
    while (last_index_ < entries_.size() && entries_[last_index_].service != service) ++last_index_;
    if (last_index_ == entries_.size()) {
      const bool is_valid = service.empty() || is_valid_name(service, max_service_name_bytes);
      if (service != other_label && (!is_valid || last_index_ >= max_callers)) return get_or_add(other_label);
      entries_.push_back({.service = std::string(service)});
    }
    return entries_[last_index_];
  }
  const std::vector<caller_metrics>& entries() const { return entries_; }

 private:
  std::vector<caller_metrics> entries_;
  std::size_t last_index_ = 0;
};

}  // namespace troupe::server
