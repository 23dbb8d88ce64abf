#include "balancing/stats/outcome_counts.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "balancing/stats/math.hpp"

namespace troupe::balancing {

namespace {

// A replica that has just failed a call gets an extra penalty only if failures are rare, meaning that the
// failure rate of the whole service is below this value.
constexpr double common_failure_rate = .03;
constexpr std::uint32_t max_penalized_streak = 3;
/// The time after which an attempt's outcome has half its original weight in a replica's success rate.
constexpr duration success_half_life = 10s;
/// The time constant with which the extra penalty decays. It doubles with each consecutive failure.
constexpr duration failure_penalty_time = 10s;

/// Returns the factor by which a count decays in `elapsed` seconds.
double decay_factor(double elapsed) {
  return decay_after(elapsed * std::numbers::ln2, to_seconds(success_half_life));
}

}  // namespace

void outcome_counts::record(outcome_kind kind, double now_seconds) {
  const double decay = decay_factor(now_seconds - updated_at);
  non_failures = non_failures * decay + (kind == outcome_kind::failure ? 0 : 1);
  errors = errors * decay + (kind == outcome_kind::error ? 1 : 0);
  total = total * decay + 1;
  updated_at = now_seconds;
  if (kind == outcome_kind::success) {
    failure_streak -= failure_streak > 0;
  } else if (kind == outcome_kind::failure) {
    last_failure_at = now_seconds;
    ++failure_streak;
  }
}

double outcome_counts::success_rate(const pick_baseline& baseline, const options& settings) const {
  const double decay = decay_factor(baseline.now_seconds - updated_at);
  const double prior = settings.success_prior;
  const double smoothed = (non_failures * decay + prior * baseline.mean_success_rate) /
                          (total * decay + prior) * (1 - excess_errors(baseline, settings));
  if (failure_streak == 0) return smoothed;
  // If failures are rare in this service, even one is a warning sign. Lower the success rate so that the next
  // calls go to other replicas, for a period that doubles with each consecutive failure.
  const double surprise = std::max(0., 1 - (1 - baseline.mean_success_rate) / common_failure_rate);
  const double penalty_seconds =
      to_seconds(failure_penalty_time) * std::exp2(std::min(failure_streak, max_penalized_streak) - 1.);
  return smoothed *
         (1 - .5 * surprise * decay_after(baseline.now_seconds - last_failure_at, penalty_seconds));
}

double outcome_counts::excess_errors(const pick_baseline& baseline, const options& settings) const {
  if (errors <= 0) return 0;
  constexpr double stdev_factor = 2;
  const double decay = decay_factor(baseline.now_seconds - updated_at);
  const double sample_count = total * decay + settings.success_prior;
  const double share = (errors * decay + settings.success_prior * baseline.p25_error_share) / sample_count;
  const double noise_margin =
      stdev_factor * std::sqrt(baseline.p25_error_share * (1 - baseline.p25_error_share) / sample_count);
  return std::max(0., share - baseline.p25_error_share - noise_margin);
}

}  // namespace troupe::balancing
