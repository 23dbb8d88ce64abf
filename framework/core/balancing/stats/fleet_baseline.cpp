#include "balancing/stats/fleet_baseline.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

#include "balancing/cost_model.hpp"
#include "balancing/stats/math.hpp"

namespace troupe::balancing {

namespace {

constexpr double max_age_seconds = .01;
constexpr double call_weight_decay_seconds = 2;
// Routers tend to prefer the same replica. This is the fraction of other routers' calls that is assumed to go
// to the replica that this router picks.
constexpr double correlated_fraction = .5;
// Measured times last at least this many times as long as it takes to hear from every replica, or to serve a
// call.
constexpr double report_age_factor = 3;
constexpr double min_recent_weight = .1;  // a measurement with less weight is stale
// A reported load becomes stale in this many times the median latency of the replicas.
constexpr double report_decay_latencies = 8;
constexpr double min_report_decay_seconds = .001, max_report_decay_seconds = 10;

/// Overwrites `values` with the `value` of each of the `replicas` that is `included`, and returns it.
std::vector<double>& collect(std::span<const replica_stats> replicas, std::vector<double>& values,
                             const auto& included, const auto& value) {
  values.clear();
  for (const replica_stats& replica : replicas)
    if (included(replica)) values.push_back(value(replica));
  return values;
}

constexpr auto has_report = [](const replica_stats& replica) { return replica.reported_at >= 0; };

}  // namespace

void fleet_baseline::on_load_report(double now_seconds) {
  if (reported_at_ >= 0)
    report_interval_ += (now_seconds - reported_at_ - report_interval_) / rpc::latency_window;
  reported_at_ = now_seconds;
}

void fleet_baseline::record_relative_latency(double ratio) {
  const double deviation = std::min<double>(ratio, rpc::max_outlier_ratio) - 1;
  relative_variance_ += (deviation * deviation - relative_variance_) / (10 * rpc::latency_window);
}

void fleet_baseline::refresh(std::span<const replica_stats> replicas, double now_seconds,
                             std::vector<double>& scratch) {
  const bool is_due = refreshed_at_ < 0 || now_seconds - refreshed_at_ >= max_age_seconds;
  if (!std::exchange(has_stale_loads_, false) && !is_due) return;
  values_.now_seconds = now_seconds;
  refreshed_load_ = local_load_;
  if (is_due) {
    refreshed_at_ = now_seconds;
    refresh_times(replicas, scratch);
  }
  refresh_loads(replicas, scratch);
}

void fleet_baseline::refresh_times(std::span<const replica_stats> replicas, std::vector<double>& scratch) {
  const double now = values_.now_seconds;
  const auto count = static_cast<double>(std::ranges::count_if(replicas, has_report));
  values_.min_lifetime = report_age_factor * std::max(count * report_interval_, values_.median_times.service);

  // If all work has become faster or slower, only the replicas that were measured since then show it.
  const auto is_recent = [&](const replica_stats& replica) {
    return replica.reported_times_weight(now, values_.min_lifetime) > min_recent_weight;
  };
  const bool has_recent = std::ranges::any_of(replicas, is_recent);
  const auto counts = [&](const auto& replica) {
    return has_recent ? is_recent(replica) : replica.latency > 0;
  };
  const auto median_of = [&](const auto& value, double fallback) {
    return quartile(collect(replicas, scratch, counts, value), 2, fallback);
  };
  replica_times& median = values_.median_times;
  median.service = median_of([](const auto& replica) { return replica.times.service; }, median.service);
  median.per_request =
      median_of([](const auto& replica) { return replica.times.per_request; }, median.per_request);
  const double latency = median_of([](const auto& replica) { return replica.latency; }, median.service);

  // Three standard errors of a replica's average, which covers more requests if more are in flight.
  const double samples =
      rpc::latency_window * median_of([](const auto& replica) { return replica.concurrency; }, 1);
  values_.noise_factor = std::exp(3 * std::sqrt(relative_variance_ / samples));

  // A low reference, because stale measurements decay toward it, and a cold start makes many of them high.
  collect(
      replicas, scratch, [](const auto& replica) { return replica.network_samples > 0; },
      [](const auto& replica) { return replica.times.network; });
  median.network = quartile(scratch, 1, 0);

  values_.report_decay_time =
      std::clamp(report_decay_latencies * latency, min_report_decay_seconds, max_report_decay_seconds);
  // A replica's load changes little in less time than one request takes.
  values_.report_fresh_time = std::clamp(latency, min_report_decay_seconds, max_report_decay_seconds);
  values_.report_freshness = decay_after(median.network, std::max(latency, 1e-9));
}

void fleet_baseline::refresh_loads(std::span<const replica_stats> replicas, std::vector<double>& scratch) {
  collect(replicas, scratch, has_report, [](const auto& replica) { return replica.other_load; });
  const double other_load = std::accumulate(scratch.begin(), scratch.end(), 0.);
  mean_other_load_ = scratch.empty() ? 0 : other_load / static_cast<double>(scratch.size());
  values_.median_other_load = quartile(scratch, 2, values_.median_other_load);

  // The ratio of the other load to this router's shows how many calls others send for each of this router's.
  if (local_load_ > 0) {
    const double sample = 1 + correlated_fraction * std::min(other_load / local_load_, 100.);
    const double decay = decay_after(values_.now_seconds - weight_updated_at_, call_weight_decay_seconds);
    values_.local_call_weight = std::lerp(sample, values_.local_call_weight, decay);
    weight_updated_at_ = values_.now_seconds;
  }

  values_.max_load = 0;
  for (std::size_t d = 0; d < distance_count; ++d) {
    collect(
        replicas, scratch,
        [&](const auto& replica) {
          return replica.was_tried && replica.distance == static_cast<distance>(d);
        },
        [&](const auto& replica) { return effective_load(replica, values_, *settings_); });
    values_.median_load[d] = quartile(scratch, 2, 0);
    values_.max_load = std::max(values_.max_load, quartile(scratch, 4, 0));
  }
}

}  // namespace troupe::balancing
