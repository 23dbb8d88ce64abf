// The cost of a call: its work as a multiple of a typical request's. Load balancing and admission control add
// up costs wherever they would otherwise count requests. See framework/docs/guides/call-cost.md.
#pragma once

#include <algorithm>
#include <cmath>

namespace troupe::rpc {

/// Costs lie between the inverse of this and this, so that one wrong or hostile value has a bounded effect.
inline constexpr double max_cost = 64;

/// The value that stands for a call without a cost.
inline constexpr float no_cost = 0;

/// Returns `amount / typical` within the bounds, or 1 if that is not a positive number. An amount of 0 often
/// selects a default, so it must not make a call cheap. The result is a multiple of the lowest cost, which
/// keeps sums of costs exact.
inline float cost_of(double amount, double typical = 1) {
  if (!(amount > 0 && typical > 0 && std::isfinite(typical))) return 1;
  return static_cast<float>(std::round(std::clamp(amount / typical, 1 / max_cost, max_cost) * max_cost) /
                            max_cost);
}

/// Returns the number of typical requests that a call counts as.
constexpr float work_of(float cost) { return cost == no_cost ? 1 : cost; }

}  // namespace troupe::rpc
