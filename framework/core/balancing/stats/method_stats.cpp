#include "balancing/stats/method_stats.hpp"

#include <algorithm>
#include <array>

#include "balancing/cost_model.hpp"
#include "balancing/stats/math.hpp"

namespace troupe::balancing {

namespace {

constexpr std::uint32_t success_window = 20;  // calls over which the latency of successes is averaged
/// Added to the expected latency when deciding whether a response is slow, because a busy machine can delay
/// any response by about this much.
constexpr duration slow_floor = 4ms;
constexpr double latencies_per_failure = 10;  // a failure is assumed to cost this many typical calls
/// The rise of `score_term::zone` at each `distance`. With the default weights, a call leaves its process if
/// it is expected to take 1.7 times as long there, and its zone or region at 3 times. Calls leave sooner if
/// the steps add up to more than 1, because they are then scaled down.
constexpr std::array<double, distance_count> zone_steps{0, 1. / 3, 2. / 3, 2. / 3};

}  // namespace

void method_stats::reset(replica_index replica, bool present) {
  if (replica >= counts_.size()) counts_.resize(replica + 1), times_.resize(replica + 1);
  times_[replica] = {};
  counts_[replica] = {};
  error_streaks_.reset(replica);
  streams_.reset(replica);
  outliers_.reset(replica, present);
}

void method_stats::record_round_trip(duration round_trip, float work, bool is_error, time_point now) {
  // The round-trip percentiles determine the hedging delay and the time that the load balancer charges for a
  // failure. To keep fast errors from lowering the percentiles, record an error as taking at least as long as
  // a typical success.
  if (is_error) {
    if (success_samples_ > 0) round_trip_.record(std::max(round_trip, from_seconds(success_latency_)), now);
    return;
  }
  if (success_samples_ == 0) invalidate();
  success_samples_ = std::min(success_samples_ + 1, success_window);
  success_latency_ += (to_seconds(round_trip) - success_latency_) / success_samples_;
  success_work_ += (work - success_work_) / static_cast<float>(success_samples_);
  round_trip_.record(round_trip, now);
}

bool method_stats::record_response(replica_index replica, const error_streaks::response& response) {
  error_streaks_.record(replica, response);
  // Errors can return faster than successes for requests that were sent at the same time. Report a streak of
  // errors only once it has lasted for the p99 latency, by which time such successes would have arrived.
  return error_streaks_.is_outlier(replica) &&
         response.received - error_streaks_.streak_start(replica) >= to_seconds(percentiles_.p99);
}

bool method_stats::record_long_wait(bool is_long_wait, double now_seconds) {
  // A new replica has not seen the method wait yet, so its reports must not change the method back.
  constexpr double min_stay_seconds = 60;
  if (is_long_wait) long_wait_reported_at_ = now_seconds;
  fleet_.set_waits_long(is_long_wait ||
                        (waits_long() && now_seconds - long_wait_reported_at_ < min_stay_seconds));
  return waits_long();
}

bool method_stats::is_slow(double seconds) const {
  return typical_latency_ > 0 &&
         seconds > settings_->slow_factor * (typical_latency_ + to_seconds(slow_floor));
}

void method_stats::refresh_times(std::span<const replica_stats> replicas, double now_seconds,
                                 std::vector<double>& scratch) {
  fleet_.refresh_times(replicas, times_, now_seconds, scratch);
  refreshed_at_ = now_seconds;
  percentiles_ = {round_trip_.quantile(.5), round_trip_.quantile(.95), round_trip_.quantile(.99),
                  success_work_};
}

void method_stats::refresh(std::span<const replica_stats> replicas, double local_load, double now_seconds,
                           std::vector<double>& scratch) {
  fleet_.refresh_loads(replicas, local_load, now_seconds, scratch);
  baseline_ = fleet_.values();
  has_stale_loads_ = false;
  const replica_times& median = baseline_.median_times;
  const bool has_times =
      std::ranges::any_of(times_, [](const method_times& times) { return times.latency > 0; });
  const double typical_latency =
      is_shared_ ? success_latency_ : median.network + (has_times ? median.service : 0);
  typical_latency_ = success_samples_ > 0 ? typical_latency : 0;
  baseline_.failure_penalty =
      std::max(to_seconds(percentiles_.p99),
               latencies_per_failure * std::max(to_seconds(percentiles_.median), median.service));
  baseline_.success_latency = success_latency_;
  refresh_errors(scratch);
  refresh_costs(replicas, scratch);
  refresh_zone_terms(replicas, scratch);
  streams_.refresh(replicas, now_seconds, scratch);
}

// Recomputes the rate of application errors that each replica is compared with. The normal rate is taken to
// be the lower quartile rather than the median, because most replicas may be running a broken release.
void method_stats::refresh_errors(std::vector<double>& scratch) {
  double errors = 0;
  double total = 1;
  baseline_.min_error_share = 1;
  for (const outcome_counts& outcomes : counts_) {
    errors += outcomes.errors;
    total += outcomes.total;
    if (outcomes.total > 0)
      baseline_.min_error_share = std::min(baseline_.min_error_share, outcomes.error_share());
  }
  if (errors <= 0) return;
  const double prior = settings_->success_prior;
  scratch.clear();
  for (std::size_t i = 0; i < counts_.size(); ++i)
    if (outliers_.is_present(i))
      scratch.push_back((counts_[i].errors + prior * errors / total) / (counts_[i].total + prior));
  baseline_.p25_error_share = quartile(scratch, 1, 0);
}

void method_stats::refresh_costs(std::span<const replica_stats> replicas, std::vector<double>& scratch) {
  double non_failures = 1;
  double total = 1;
  for (const outcome_counts& outcomes : counts_) {
    non_failures += outcomes.non_failures;
    total += outcomes.total;
  }
  baseline_.mean_success_rate = non_failures / total;
  scratch.clear();
  for (replica_index i = 0; i < replicas.size(); ++i) {
    if (!replicas[i].has_responded) continue;
    const double latency = expected_latency(replicas[i], expected_speed(replicas[i], times_[i], baseline_),
                                            effective_load(replicas[i], baseline_), baseline_);
    scratch.push_back(
        expected_cost(latency, counts_[i].success_rate(baseline_, *settings_), counts_[i], baseline_));
  }
  baseline_.median_cost = std::max(quartile(scratch, 2, baseline_.median_times.service), 1e-9);
  baseline_.p75_cost = std::max(quartile(scratch, 3, baseline_.median_times.service), 1e-9);
}

// Each step is divided by the square of the nearer replicas' slowdown: their measured latency, relative to
// that of a call that does not queue at the farther ones. Requests in flight cannot show this, because a
// handler that awaits something may or may not delay the next one.
void method_stats::refresh_zone_terms(std::span<const replica_stats> replicas, std::vector<double>& scratch) {
  const double now = baseline_.now_seconds;
  // Errors and a reduced capacity count as slowness.
  const auto median_latency = [&](std::size_t distance_index, double method_times::*time_at_replica) {
    scratch.clear();
    for (replica_index i = 0; i < replicas.size(); ++i) {
      const replica_stats& stats = replicas[i];
      if (!stats.was_tried || stats.distance != static_cast<distance>(distance_index)) continue;
      const double latency =
          to_seconds(settings_->cost_floor) + expected_speed(stats, times_[i], baseline_).times.network +
          expected_time(times_[i].*time_at_replica, times_[i].weight(stats, now, baseline_.min_lifetime),
                        baseline_.median_times.service);
      const double errors =
          1 - counts_[i].success_rate(baseline_, *settings_) + counts_[i].extra_error_share(baseline_);
      const double capacity = stats.weight * (1 - stats.capacity_cut(now));
      scratch.push_back(latency * (1 + latencies_per_failure * errors) / capacity);
    }
    return quartile(scratch, 2, 0);
  };
  std::array<bool, distance_count> has_replicas{};
  for (const replica_stats& stats : replicas)
    has_replicas[static_cast<std::size_t>(stats.distance)] |= stats.was_tried;
  for (std::size_t near = 0, far = 1; far < distance_count; ++far) {
    if (!has_replicas[far]) continue;
    if (has_replicas[near]) {
      const double slowdown = std::max(
          1., median_latency(near, &method_times::latency) / median_latency(far, &method_times::service));
      baseline_.zone_terms[far] = baseline_.zone_terms[near] + zone_steps[far] / (slowdown * slowdown);
    }
    near = far;
  }
  if (const double largest = std::ranges::max(baseline_.zone_terms); largest > 1)
    for (double& term : baseline_.zone_terms) term /= largest;
}

}  // namespace troupe::balancing
