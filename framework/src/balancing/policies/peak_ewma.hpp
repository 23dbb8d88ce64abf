// Peak EWMA: samples two replicas and picks the one with the lower expected latency. O(1).
//
// Finagle and Linkerd compare (peak EWMA of the round-trip time) * (pending requests + 1). This version
// estimates service time, queueing and network latency separately, and also counts other callers' requests.
// As in the original, failures add no cost, so only outlier detection keeps calls away from a replica that
// fails fast.
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

class peak_ewma final : public policy {
 public:
  std::string_view name() const override { return "peak_ewma"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
};

}  // namespace troupe::balancing
