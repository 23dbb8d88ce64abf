#include "balancing/stats/method_stats.hpp"

#include <algorithm>
#include <cmath>

#include "balancing/stats/decay.hpp"
#include "balancing/stats/quantile.hpp"

namespace troupe::balancing {

namespace {

// The time constant with which a replica's reported load becomes stale, as a multiple of the median time that
// a request spends at the server. The result is clamped to the bounds below.
constexpr double report_decay_latencies = 8;
constexpr double min_report_decay_seconds = .001, max_report_decay_seconds = 10;
constexpr double default_service_time = 1e-3;  // seconds; used until the first response
constexpr std::uint32_t success_window = 20;   // calls over which the latency of successes is averaged
/// Added to the expected latency when deciding whether a response is slow, because a busy machine can delay
/// any response by about this much.
constexpr duration slow_floor = 4ms;
constexpr double min_group_weight = 1e-3;
constexpr double weight_decay_seconds = 10;

}  // namespace

method_stats::method_stats(const options& settings, std::uint64_t salt)
    : settings_(&settings), outliers_(settings.outlier_detection, salt) {}

void method_stats::reset(replica_index replica, bool present) {
  if (replica >= counts_.size()) {
    counts_.resize(replica + 1);
    suspend_times_.resize(replica + 1);
  }
  counts_[replica] = {};
  suspend_times_[replica] = {};
  error_streaks_.reset(replica);
  outliers_.reset(replica, present);
}

void method_stats::record_outcome(replica_index replica, outcome_counts::outcome_kind kind,
                                  double now_seconds) {
  counts_[replica].record(kind, now_seconds);
}

void method_stats::record_timing(const timing& sample, time_point now, double now_seconds) {
  // The round-trip percentiles determine the hedging delay and the time that the load balancer charges for a
  // failure. To keep fast errors from lowering the percentiles, record an error as taking at least as long as
  // a typical success.
  if (!sample.is_error) {
    success_samples_ = std::min(success_samples_ + 1, success_window);
    baseline_.success_latency +=
        (std::max(to_seconds(sample.round_trip) - sample.suspend_time, 0.) - baseline_.success_latency) /
        success_samples_;
    round_trip_.record(sample.round_trip, now);
  } else if (success_samples_ > 0) {
    round_trip_.record(
        std::max(sample.round_trip, from_seconds(baseline_.success_latency + median_suspend_time_.value())),
        now);
  }
  const double decay = decay_after(now_seconds - sums_updated_at_, weight_decay_seconds);
  sums_updated_at_ = now_seconds;
  group_service_sum_ = group_service_sum_ * decay + sample.service_time;
  replica_service_sum_ = replica_service_sum_ * decay + sample.replica_service_time;
  if (!measured_) invalidate();
}

void method_stats::record_suspend_time(replica_index replica, double suspend_time, double now_seconds) {
  constexpr double min_suspend_time = 1e-4;  // seconds; shorter suspensions are scheduling noise
  if (!has_suspended_ && suspend_time < min_suspend_time) return;
  has_suspended_ = true;
  suspend_times_[replica].record(suspend_time, min_suspend_time_, baseline_.decay_time, now_seconds);
  if (!suspend_times_[replica].is_outlier(long_suspend_share_)) median_suspend_time_.add(suspend_time);
}

bool method_stats::record_response(replica_index replica, const error_streaks::response& response) {
  error_streaks_.record(replica, response);
  // Errors can return faster than successes for requests that were sent at the same time. Report a streak of
  // errors only once it has lasted for the p99 latency, by which time such successes would have arrived.
  return error_streaks_.is_outlier(replica) &&
         response.received - error_streaks_.streak_start(replica) >= to_seconds(p99_);
}

bool method_stats::is_slow(double round_trip, double depth, double network_latency) const {
  double expected = baseline_.median_service_time * (depth - 1) + baseline_.group_service_time +
                    std::max(network_latency, 0.);
  // Raise the expected latency toward that of a successful call. If most replicas return errors immediately,
  // the median service time is that of an error, which would make every success look slow.
  expected = std::max(expected, p75_error_share_ * baseline_.success_latency);
  return measured_ &&
         round_trip > settings_->outlier_detection.slow_factor * (expected + to_seconds(slow_floor));
}

void method_stats::refresh(const fleet_baseline& fleet, double predictability,
                           std::span<const replica_stats> replicas, double now_seconds,
                           std::vector<double>& scratch) {
  refreshed_at_ = baseline_.refreshed_at = baseline_.now_seconds = now_seconds;
  baseline_.network_latency = fleet.network_latency();
  p50_ = round_trip_.quantile(.5);
  p95_ = round_trip_.quantile(.95);
  p99_ = round_trip_.quantile(.99);
  measured_ = replica_service_sum_ > 0;
  baseline_.median_service_time =
      fleet.median_service_time() > 0 ? fleet.median_service_time() : default_service_time;
  baseline_.group_weight =
      measured_ ? std::max(group_service_sum_ / replica_service_sum_, min_group_weight) : 1;
  baseline_.group_service_time = baseline_.median_service_time * baseline_.group_weight;
  refresh_suspend_times();
  const double median_round_trip = std::max(to_seconds(p50_), baseline_.group_service_time);
  const double median_server_time =
      std::max(median_round_trip - std::max(baseline_.network_latency, 0.), baseline_.group_service_time);
  baseline_.failure_penalty = std::max(to_seconds(p99_), 10 * median_round_trip);
  baseline_.report_decay_rate = 1 / std::clamp(report_decay_latencies * median_server_time,
                                               min_report_decay_seconds, max_report_decay_seconds);
  baseline_.median_other_load = fleet.median_other_load();
  baseline_.local_call_weight = fleet.local_call_weight();
  baseline_.report_freshness = std::exp(-std::max(baseline_.network_latency, 0.) / median_server_time);
  baseline_.decay_time = fleet.decay_time();
  baseline_.base_network_latency = fleet.base_network_latency();
  baseline_.predictability = predictability;
  baseline_.hot_fraction = fleet.hot_fraction();
  refresh_errors(scratch);
  refresh_costs(replicas, scratch);
}

void method_stats::refresh_suspend_times() {
  min_suspend_time_ = baseline_.median_suspend_time = median_suspend_time_.value();
  if (!has_suspended_) return;
  double samples = 0;
  double long_samples = 0;
  for (const suspend_time_estimator& replica : suspend_times_) {
    samples += replica.samples;
    long_samples += replica.long_samples;
    if (replica.samples > 0 && baseline_.now_seconds - replica.sampled_at < baseline_.decay_time)
      min_suspend_time_ = std::min(min_suspend_time_, replica.median.value());
  }
  long_suspend_share_ = samples > 0 ? long_samples / samples : 0;
}

// Recomputes the rates of application errors that each replica is compared with. The normal rate is taken to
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
  baseline_.p25_error_share = p75_error_share_ = 0;
  if (errors <= 0) return;
  const double prior = settings_->success_prior;
  scratch.clear();
  for (std::size_t i = 0; i < counts_.size(); ++i)
    if (outliers_.is_present(i))
      scratch.push_back((counts_[i].errors + prior * errors / total) / (counts_[i].total + prior));
  baseline_.p25_error_share = quartile(scratch, 1, 0);
  p75_error_share_ = quartile(scratch, 3, 0);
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
  for (replica_index i = 0; i < replicas.size(); ++i)
    if (!replicas[i].is_unmeasured())
      scratch.push_back(expected_cost(replicas[i], suspend_time(i), counts_[i], baseline_, *settings_));
  baseline_.median_cost = std::max(quartile(scratch, 2, baseline_.group_service_time), 1e-9);
  baseline_.p75_cost = std::max(quartile(scratch, 3, baseline_.group_service_time), 1e-9);
}

}  // namespace troupe::balancing
