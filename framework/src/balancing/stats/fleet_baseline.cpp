#include "balancing/stats/fleet_baseline.hpp"

#include <algorithm>
#include <cmath>

#include "balancing/cost_model.hpp"
#include "balancing/stats/decay.hpp"
#include "balancing/stats/quantile.hpp"

namespace troupe::balancing {

namespace {

constexpr double max_age_seconds = .01;
constexpr double fleet_network_decay_seconds = .5;
constexpr double call_weight_decay_seconds = 2;
// Routers tend to prefer the same replica. This is the fraction of other routers' calls that is assumed to go
// to the replica that this router picks.
constexpr double correlated_fraction = .5;
// The time constant with which per-replica statistics decay is at least this factor times the median age of
// the replicas' load reports.
constexpr double report_age_factor = 1.5;
constexpr double hot_queue_length = 1;  // A replica is hot if more requests than this are waiting per worker.

}  // namespace

void fleet_baseline::record_network_latency(double sample, double now_seconds) {
  ++network_samples_;
  const double sample_weight = std::max(
      1 - decay_after(now_seconds - network_sampled_at_, fleet_network_decay_seconds), 1 / network_samples_);
  network_sampled_at_ = now_seconds;
  network_latency_ += (sample - network_latency_) * sample_weight;
}

void fleet_baseline::record_arrivals(double arrived, double in_flight) {
  constexpr double decay = 1 - 1 / 200.;  // averages over about 200 responses
  arrived_sum_ = arrived_sum_ * decay + arrived;
  in_flight_sum_ = in_flight_sum_ * decay + in_flight;
}

void fleet_baseline::refresh(std::span<const replica_stats> replicas, double min_decay_time,
                             double now_seconds, std::vector<double>& scratch) {
  if (refreshed_at_ >= 0 && now_seconds - refreshed_at_ < max_age_seconds) return;
  refreshed_at_ = now_seconds;
  double local_load = 0;
  double total_load = 0;
  double hot_count = 0;
  double suspended = 0;
  double reporting_count = 0;
  scratch.clear();
  for (const replica_stats& replica : replicas) {
    if (replica.reported_at < 0) continue;
    scratch.push_back(replica.other_load);
    const double active = replica.local_active();
    local_load += active;
    suspended += replica.local_in_flight - active;
    total_load += active + replica.other_load;
    hot_count += active + replica.other_load > (1 + hot_queue_length) * replica.workers;
    ++reporting_count;
  }
  local_suspended_ = suspended;
  median_other_load_ = quartile(scratch, 2, median_other_load_);
  scratch.clear();
  for (const replica_stats& replica : replicas)
    if (replica.service_time > 0) scratch.push_back(replica.service_time);
  median_service_time_ = quartile(scratch, 2, median_service_time_);
  scratch.clear();
  for (const replica_stats& replica : replicas)
    if (replica.reported_at >= 0) scratch.push_back(now_seconds - replica.reported_at);
  decay_time_ = std::max(min_decay_time, report_age_factor * quartile(scratch, 2, 0));
  scratch.clear();
  for (const replica_stats& replica : replicas)
    if (!replica.is_unmeasured())
      scratch.push_back(
          std::max(expected_network_latency(replica, network_latency_, now_seconds, decay_time_), 0.));
  base_network_latency_ = quartile(scratch, 1, 0);
  mean_other_load_ = reporting_count > 0 ? (total_load - local_load) / reporting_count : 0;
  hot_fraction_ = reporting_count > 0 ? hot_count / reporting_count : 0;
  const double local_arrived = local_load * arrived_fraction();
  if (local_load >= 1)
    update_local_call_weight(local_arrived, total_load - local_load + local_arrived, now_seconds);
}

// Updates how many requests each of this router's calls counts as. A call counts as more than one because
// other routers tend to pick the same replica. The ratio of the total load to this router's own load shows
// how many calls they send for each call from this router.
void fleet_baseline::update_local_call_weight(double local_load, double total_load, double now_seconds) {
  const double sample = 1 + correlated_fraction * (std::clamp(total_load / local_load, 1., 100.) - 1);
  const double decay = decay_after(now_seconds - weight_updated_at_, call_weight_decay_seconds);
  local_call_weight_ = local_call_weight_ * decay + sample * (1 - decay);
  weight_updated_at_ = now_seconds;
}

}  // namespace troupe::balancing
