#include "balancing/redirect_threshold.hpp"

#include <algorithm>

namespace troupe::balancing {

namespace {

constexpr double max_threshold = 1e9;
// Sending a request to another replica must save at least this fraction of a service time, in addition to the
// cost of resending it.
constexpr double min_saving_fraction = .5;

}  // namespace

std::uint32_t compute_redirect_threshold(const redirect_inputs& inputs, const options& settings) {
  const double expected = std::max(inputs.expected_load, inputs.workers);
  const double delay_per_request = std::max(inputs.times.per_request, 1e-9);
  // Estimate how many seconds faster the picked replica is than the second-best one.
  const double lead_seconds = std::max(0.f, inputs.runner_up_score - inputs.score) *
                              inputs.costs.seconds_per_term(inputs.cost) /
                              std::max(settings.weight.cost, 1e-9);
  const double resend_seconds = 2 * inputs.times.network + min_saving_fraction * inputs.times.service +
                                to_seconds(settings.redirect_cost);
  return static_cast<std::uint32_t>(
      std::min(expected + (lead_seconds + resend_seconds) / delay_per_request, max_threshold));
}

}  // namespace troupe::balancing
