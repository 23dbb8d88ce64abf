#include "balancing/stats/method_stats.hpp"

#include <algorithm>
#include <cmath>

#include "balancing/stats/quantile.hpp"

namespace troupe::balancing {

namespace {

constexpr double report_spans = 8;  // others' load is half forgotten after about so many latencies,
constexpr double report_fading_min = .001, report_fading_max = 10;  // s, within these bounds
constexpr double service_unknown = 1e-3;                            // s, until the first answer
constexpr std::uint32_t success_memory = 20;                        // calls in the mean latency of successes
/// Added to the expected latency before a response counts as slow. A busy machine is late by about this much.
constexpr duration slow_floor = 4ms;
constexpr double weight_min = 1e-3;
constexpr double method_fading = 10;  // s

}  // namespace

method_stats::method_stats(const options& settings, std::uint64_t salt)
    : settings_(&settings), ejection_(settings.outlier_detection, salt) {}

void method_stats::reset(replica_index replica, bool present) {
  if (replica >= counts_.size()) {
    counts_.resize(replica + 1);
    awaited_.resize(replica + 1);
  }
  counts_[replica] = {};
  awaited_[replica] = {};
  errors_.reset(replica);
  ejection_.reset(replica, present);
}

void method_stats::count(replica_index replica, outcome_counts::end how, double seconds) {
  counts_[replica].count(how, seconds);
}

void method_stats::learn(const timing& of, time_point now, double seconds) {
  // The quantiles set the hedging delay and the price of a failure. Fast errors must not shorten either.
  if (!of.is_error) {
    successes_ = std::min(successes_ + 1, success_memory);
    at_.success_latency +=
        (std::max(to_seconds(of.trip) - of.awaited, 0.) - at_.success_latency) / successes_;
    round_trip_.record(of.trip, now);
  } else if (successes_ > 0) {
    round_trip_.record(std::max(of.trip, from_seconds(at_.success_latency + awaited_usual_.value())), now);
  }
  const double kept = std::exp(-(seconds - weighed_) / method_fading);
  weighed_ = seconds;
  served_ = served_ * kept + of.served;
  usually_served_ = usually_served_ * kept + of.usually;
  if (!measured_) forget();
}

void method_stats::learn_awaited(replica_index replica, double awaited, double seconds) {
  constexpr double least = 1e-4;  // s; below it is the machine
  if (!awaits_ && awaited < least) return;
  awaits_ = true;
  awaited_[replica].note(awaited, awaited_best_, at_.memory, seconds);
  if (!awaited_[replica].is_outlier(long_await_share_)) awaited_usual_.add(awaited);
}

bool method_stats::record_response(replica_index replica, const error_streaks::response& response) {
  errors_.record(replica, response);
  // Errors can overtake successes, so the streak must last as long as a slow success takes.
  return errors_.is_outlier(replica) && response.received - errors_.streak_start(replica) >= to_seconds(p99_);
}

bool method_stats::is_slow(double trip, double depth, double usual_path) const {
  double expected = at_.service * (depth - 1) + at_.base + std::max(usual_path, 0.);
  // If most replicas return errors at once, the median service time is that of an error.
  expected = std::max(expected, errors_upper_ * at_.success_latency);
  return measured_ && trip > settings_->outlier_detection.slow_factor * (expected + to_seconds(slow_floor));
}

void method_stats::refresh(const fleet_baseline& of, double trust, std::span<const replica_stats> all,
                           double seconds, std::vector<double>& scratch) {
  refreshed_ = at_.refreshed = at_.seconds = seconds;
  at_.path = of.path();
  p50_ = round_trip_.quantile(.5);
  p95_ = round_trip_.quantile(.95);
  p99_ = round_trip_.quantile(.99);
  measured_ = usually_served_ > 0;
  at_.service = of.service() > 0 ? of.service() : service_unknown;
  at_.weight = measured_ ? std::max(served_ / usually_served_, weight_min) : 1;
  at_.base = at_.service * at_.weight;
  refresh_awaited();
  const double median_trip = std::max(to_seconds(p50_), at_.base);
  const double median_there = std::max(median_trip - std::max(at_.path, 0.), at_.base);
  at_.penalty = std::max(to_seconds(p99_), 10 * median_trip);
  at_.report_fading = 1 / std::clamp(report_spans * median_there, report_fading_min, report_fading_max);
  at_.others_median = of.others_median();
  at_.own_scale = of.own_scale();
  at_.news_kept = std::exp(-std::max(at_.path, 0.) / median_there);
  at_.memory = of.memory();
  at_.path_least = of.path_least();
  at_.trust = trust;
  at_.hot = of.hot();
  refresh_errors(scratch);
  refresh_costs(all, scratch);
}

void method_stats::refresh_awaited() {
  awaited_best_ = at_.awaited = awaited_usual_.value();
  if (!awaits_) return;
  double samples = 0;
  double long_samples = 0;
  for (const suspend_time_estimator& replica : awaited_) {
    samples += replica.samples;
    long_samples += replica.long_samples;
    if (replica.samples > 0 && at_.seconds - replica.noted < at_.memory)
      awaited_best_ = std::min(awaited_best_, replica.median.value());
  }
  long_await_share_ = samples > 0 ? long_samples / samples : 0;
}

// Not the median: most replicas may run a release that fails.
void method_stats::refresh_errors(std::vector<double>& scratch) {
  double errors = 0;
  double total = 1;
  at_.errors_least = 1;
  for (const outcome_counts& each : counts_) {
    errors += each.errors;
    total += each.total;
    if (each.total > 0) at_.errors_least = std::min(at_.errors_least, each.error_share());
  }
  at_.errors = errors_upper_ = 0;
  if (errors <= 0) return;
  const double prior = settings_->success_prior;
  scratch.clear();
  for (std::size_t i = 0; i < counts_.size(); ++i)
    if (ejection_.is_present(i))
      scratch.push_back((counts_[i].errors + prior * errors / total) / (counts_[i].total + prior));
  at_.errors = quartile(scratch, 1, 0);
  errors_upper_ = quartile(scratch, 3, 0);
}

void method_stats::refresh_costs(std::span<const replica_stats> all, std::vector<double>& scratch) {
  double good = 1;
  double total = 1;
  for (const outcome_counts& each : counts_) {
    good += each.good;
    total += each.total;
  }
  at_.success = good / total;
  scratch.clear();
  for (replica_index i = 0; i < all.size(); ++i)
    if (!all[i].is_unseen())
      scratch.push_back(expected_cost(all[i], awaited(i), counts_[i], at_, *settings_));
  at_.cost_median = std::max(quartile(scratch, 2, at_.base), 1e-9);
  at_.cost_upper = std::max(quartile(scratch, 3, at_.base), 1e-9);
}

}  // namespace troupe::balancing
