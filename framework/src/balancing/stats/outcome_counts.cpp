#include "balancing/stats/outcome_counts.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::balancing {

namespace {

constexpr double ln2 = 0.6931471805599453;
constexpr double common_failures = .03;  // share of calls; then one failure means nothing
constexpr std::uint32_t doublings_max = 3;
/// The half-life of an outcome's weight.
constexpr duration success_half_life = 10s;
/// If failures are rare, a failure steers calls away from its replica for about this long. The period doubles
/// with each consecutive failure.
constexpr duration doubt_period = 10s;

/// Of a count, `seconds` later.
double left(double seconds) { return std::exp(-seconds * ln2 / to_seconds(success_half_life)); }

}  // namespace

void outcome_counts::count(end how, double seconds) {
  const double kept = left(seconds - counted);
  good = good * kept + (how == end::failure ? 0 : 1);
  errors = errors * kept + (how == end::error ? 1 : 0);
  total = total * kept + 1;
  counted = seconds;
  if (how == end::success) {
    streak -= streak > 0;
  } else if (how == end::failure) {
    failed = seconds;
    ++streak;
  }
}

double outcome_counts::success(const pick_baseline& at, const options& settings) const {
  const double kept = left(at.seconds - counted);
  const double prior = settings.success_prior;
  const double smoothed =
      (good * kept + prior * at.success) / (total * kept + prior) * (1 - excess_errors(at, settings));
  if (streak == 0) return smoothed;
  // Where failures are rare, one is a sign: the next call goes elsewhere, and the longer a streak, the
  // longer.
  const double surprise = std::max(0., 1 - (1 - at.success) / common_failures);
  const double lasts = to_seconds(doubt_period) * std::exp2(std::min(streak, doublings_max) - 1.);
  return smoothed * (1 - .5 * surprise * std::exp(-(at.seconds - failed) / lasts));
}

double outcome_counts::excess_errors(const pick_baseline& at, const options& settings) const {
  if (errors <= 0) return 0;
  constexpr double sigmas = 2;
  const double kept = left(at.seconds - counted);
  const double seen = total * kept + settings.success_prior;
  const double share = (errors * kept + settings.success_prior * at.errors) / seen;
  const double chance = sigmas * std::sqrt(at.errors * (1 - at.errors) / seen);
  return std::max(0., share - at.errors - chance);
}

}  // namespace troupe::balancing
