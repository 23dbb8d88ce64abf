// Power of two choices (P2C) with peak EWMA, the policy of most service meshes: sample two servers and pick
// the one with the lower product of latency and load.
//
// A peak EWMA jumps to a higher latency sample immediately and follows lower samples slowly. Without samples
// it decays toward zero, so a server that was slow is eventually tried again. There are four variants:
//
// - `p2c_peak_ewma` follows tower (tower/src/load/peak_ewma.rs) and Finagle's P2CPeakEwma. Failures count as
//   ordinary responses, so a server that fails fast looks fast.
// - `p2c_peak_ewma_penalised` follows Linkerd2's load biaser (linkerd2-proxy #4537). A failure counts as a
//   latency of at least 5 s.
// - `brpc_p2c` follows brpc (#3340, #3367). A failure counts as the request timeout or twice the average
//   latency, whichever is larger. `brpc_p2c4` samples four servers instead of two.
// - `kratos` follows go-kratos (selector/p2c, selector/node/ewma). The weight is success rate /
//   (sqrt(latency) * in flight), where latency is a plain EWMA raised by the age of the requests in flight. A
//   sampled server that has not been picked for 3 s wins regardless of its weight.
#pragma once

#include <memory>

#include "../policy.hpp"

namespace troupe::simulator {

/// An exponentially weighted moving average of latency, in seconds, that rises immediately and falls
/// gradually.
class peak_ewma {
 public:
  /// The default decay time constant of tower and Finagle.
  static constexpr duration default_decay = 10s;

  explicit peak_ewma(double initial = 0) : value_(initial) {}

  void add(double sample, time_point now);
  /// Returns the average, decayed by the time since the last sample.
  double value_at(time_point now) const;

 private:
  double value_;
  time_point updated_at_{};
};

std::unique_ptr<policy> make_p2c_peak_ewma(const policy_context& context, std::uint64_t seed);
std::unique_ptr<policy> make_p2c_peak_ewma_penalised(const policy_context& context, std::uint64_t seed);
std::unique_ptr<policy> make_brpc_p2c(const policy_context& context, std::uint64_t seed);
std::unique_ptr<policy> make_brpc_p2c4(const policy_context& context, std::uint64_t seed);
std::unique_ptr<policy> make_kratos(const policy_context& context, std::uint64_t seed);

}  // namespace troupe::simulator
