// Gives the methods of one service small consecutive indices, by which the router keeps their statistics.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/method_metrics.hpp"
#include <troupe/base/method_id.hpp>

namespace troupe::router {

class method_table {
 public:
  /// Indices are assigned in the order of first use. Methods beyond `method_metrics::methods_max` share the last
  /// index. O(methods).
  std::uint32_t intern(method_id method) {
    auto found = std::find(methods_.begin(), methods_.end(), method);
    if (found == methods_.end()) {
      if (methods_.size() < method_metrics::methods_max) methods_.push_back(method);
      found = methods_.end() - 1;
    }
    return static_cast<std::uint32_t>(found - methods_.begin());
  }
  /// `size()` if the method has no index. An interface id of 0 matches the first method with that ordinal.
  std::uint32_t find(method_id method) const {
    const auto found = std::find_if(methods_.begin(), methods_.end(), [method](method_id known) {
      return method.interface_id == 0 ? known.ordinal == method.ordinal : known == method;
    });
    return static_cast<std::uint32_t>(found - methods_.begin());
  }
  std::uint32_t size() const { return static_cast<std::uint32_t>(methods_.size()); }
  /// Requires `index < size()`.
  method_id operator[](std::uint32_t index) const { return methods_[index]; }

 private:
  std::vector<method_id> methods_;
};

}  // namespace troupe::router
