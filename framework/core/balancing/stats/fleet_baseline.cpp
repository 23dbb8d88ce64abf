#include "balancing/stats/fleet_baseline.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <numeric>

#include "balancing/cost_model.hpp"
#include "balancing/stats/math.hpp"

namespace troupe::balancing {

namespace {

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

/// Overwrites `values` with the `value(i)` of each replica below `count` that is `included(i)`, and returns
/// it.
std::vector<double>& collect(std::size_t count, std::vector<double>& values, const auto& included,
                             const auto& value) {
  values.clear();
  for (std::size_t i = 0; i < count; ++i)
    if (included(i)) values.push_back(value(i));
  return values;
}

/// Returns the lower quartile, but not the lowest of three or more, because one broken replica may look fast.
double fast_time(std::vector<double>& times) {
  if (times.size() >= 3) {
    std::ranges::nth_element(times, times.begin() + 1);
    times[0] = times[1];
  }
  return quartile(times, 1, std::numeric_limits<double>::infinity());
}

constexpr std::uint32_t variance_window = 10 * rpc::latency_window;

void update_variance(double& variance, double ratio, std::uint32_t window) {
  const double deviation = std::min<double>(ratio, rpc::max_outlier_ratio) - 1;
  variance += (deviation * deviation - variance) / window;
}

}  // namespace

void fleet_baseline::on_load_report(double now_seconds) {
  if (reported_at_ >= 0)
    report_interval_ += (now_seconds - reported_at_ - report_interval_) / rpc::latency_window;
  reported_at_ = now_seconds;
}

void fleet_baseline::record_relative_latency(double ratio) {
  update_variance(relative_variance_, ratio, variance_window);
}

void fleet_baseline::record_relative_service_time(double ratio) {
  service_samples_ += service_samples_ < variance_window;
  update_variance(service_variance_, ratio, service_samples_);
}

void fleet_baseline::refresh_times(std::span<const replica_stats> replicas,
                                   std::span<const method_times> times, double now_seconds,
                                   std::vector<double>& scratch) {
  const std::size_t size = replicas.size();
  const auto count = static_cast<double>(
      std::ranges::count_if(replicas, [](const auto& replica) { return replica.reported_at >= 0; }));
  values_.min_lifetime = report_age_factor * std::max(count * report_interval_, values_.median_times.service);
  values_.slow_start_seconds = to_seconds(settings_->slow_start_window);

  // If all work has become faster or slower, only the replicas that were measured since then show it.
  const auto is_recent = [&](std::size_t i) {
    return times[i].weight(replicas[i], now_seconds, values_.min_lifetime) > min_recent_weight;
  };
  bool has_recent = false;
  for (std::size_t i = 0; i < size && !has_recent; ++i) has_recent = is_recent(i);
  const auto counts = [&](std::size_t i) { return has_recent ? is_recent(i) : times[i].latency > 0; };
  const auto median_of = [&](double method_times::*member, double fallback) {
    return quartile(collect(size, scratch, counts, [&](std::size_t i) { return times[i].*member; }), 2,
                    fallback);
  };
  replica_times& median = values_.median_times;
  median.service = std::max(median_of(&method_times::service, median.service), 1e-9);
  median.per_request = median_of(&method_times::per_request, median.per_request);
  const double latency = median_of(&method_times::latency, median.service);
  values_.normal_latency = 1.05 * latency;
  values_.max_workers = 1;
  for (const replica_stats& replica : replicas)
    values_.max_workers = std::max(values_.max_workers, replica.workers);

  // Three standard errors of a replica's average, which covers more requests if more are in flight.
  const double samples = rpc::latency_window * median_of(&method_times::concurrency, 1);
  values_.noise_factor = std::exp(3 * std::sqrt(relative_variance_ / samples));

  // One standard error more, because even among equal replicas the lower quartile lies below the mean.
  collect(
      size, scratch, [&](std::size_t i) { return times[i].long_run_service > 0 && counts(i); },
      [&](std::size_t i) { return times[i].long_run_service; });
  values_.slow_threshold = fast_time(scratch) * std::exp(4 * std::sqrt(service_variance_ / samples));

  // A low reference, because stale measurements decay toward it, and a cold start makes many of them high.
  collect(
      size, scratch, [&](std::size_t i) { return replicas[i].network_samples > 0; },
      [&](std::size_t i) { return replicas[i].network; });
  median.network = quartile(scratch, 1, 0);

  values_.report_decay_time =
      std::clamp(report_decay_latencies * latency, min_report_decay_seconds, max_report_decay_seconds);
  // A replica's load changes little in less time than one request takes.
  values_.report_fresh_time = std::clamp(latency, min_report_decay_seconds, max_report_decay_seconds);
  values_.report_freshness = decay_after(median.network, std::max(latency, 1e-9));
}

void fleet_baseline::refresh_loads(std::span<const replica_stats> replicas, double local_load,
                                   double now_seconds, std::vector<double>& scratch) {
  values_.now_seconds = now_seconds;
  refreshed_load_ = local_load;
  collect(
      replicas.size(), scratch, [&](std::size_t i) { return replicas[i].reported_at >= 0; },
      [&](std::size_t i) { return replicas[i].other_loads[values_.waits_long]; });
  const double other_load = std::accumulate(scratch.begin(), scratch.end(), 0.);
  mean_other_load_ = scratch.empty() ? 0 : other_load / static_cast<double>(scratch.size());
  values_.median_other_load = quartile(scratch, 2, values_.median_other_load);

  // The ratio of the other load to this router's shows how many calls others send for each of this router's.
  if (local_load > 0) {
    const double sample = 1 + correlated_fraction * std::min(other_load / local_load, 100.);
    const double decay = decay_after(values_.now_seconds - weight_updated_at_, call_weight_decay_seconds);
    values_.local_call_weight = std::lerp(sample, values_.local_call_weight, decay);
    weight_updated_at_ = values_.now_seconds;
  }

  values_.max_load = 0;
  for (std::size_t d = 0; d < distance_count; ++d) {
    collect(
        replicas.size(), scratch,
        [&](std::size_t i) {
          return replicas[i].was_tried && replicas[i].distance == static_cast<distance>(d);
        },
        [&](std::size_t i) { return effective_load(replicas[i], values_); });
    values_.median_load[d] = quartile(scratch, 2, 0);
    values_.max_load = std::max(values_.max_load, quartile(scratch, 4, 0));
  }
}

}  // namespace troupe::balancing
