// Which services' handlers ask a service, how often, and how long that takes, since the start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/time.hpp>

#include "base/name_validation.hpp"

namespace troupe::server {

struct caller_metrics {
  std::string service;  // empty: whoever is no service's handler
  std::uint64_t ended = 0, failed = 0;
  duration took{0};  // of those that were executed, from their arrival on
};

class askers {
 public:
  /// Callers can make up names. Those beyond this many, and invalid ones, are counted under `other`.
  static constexpr std::size_t most = 64;
  static constexpr std::string_view other = "(other)";

  /// O(1) for the one that was counted last.
  caller_metrics& of(std::string_view service) {
    if (last_ < all_.size() && all_[last_].service == service) return all_[last_];
    last_ = 0;
    while (last_ < all_.size() && all_[last_].service != service) ++last_;
    if (last_ == all_.size()) {
      const bool is_valid = service.empty() || is_name(service, service_name_bytes_max);
      if (service != other && (!is_valid || last_ >= most)) return of(other);
      all_.push_back({.service = std::string(service)});
    }
    return all_[last_];
  }
  const std::vector<caller_metrics>& all() const { return all_; }

 private:
  std::vector<caller_metrics> all_;
  std::size_t last_ = 0;
};

}  // namespace troupe::server
