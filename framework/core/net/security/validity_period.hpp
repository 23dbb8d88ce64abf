// The validity period of a certificate, and the rule for when it is due for renewal.
#pragma once

#include <algorithm>
#include <cstdint>

namespace troupe::security {

/// All times are Unix times in seconds.
struct validity_period {
  std::int64_t not_before = 0, not_after = 0;

  /// Returns true if at most 30 days and at most a third of the period remain. The second condition keeps a
  /// short-lived certificate from being due all the time.
  bool needs_renewal(std::int64_t now) const {
    constexpr std::int64_t thirty_days = std::int64_t{30} * 24 * 60 * 60;
    return not_after - now <= std::min(thirty_days, (not_after - not_before) / 3);
  }
};

}  // namespace troupe::security
