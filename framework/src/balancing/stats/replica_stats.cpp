#include "balancing/stats/replica_stats.hpp"

#include <algorithm>
#include <cmath>

#include "balancing/stats/decay.hpp"

namespace troupe::balancing {

namespace {

constexpr double max_overload_cut = .95;
// If a sample is more than twice the estimated service time, the estimate jumps by this fraction of its
// distance to half of the sample.
constexpr double spike_weight = .75;
constexpr double min_relative_sample = .05, max_relative_sample = 100;

}  // namespace

void replica_stats::on_attempt_start(double now_seconds) {
  if (local_active() < 1) quiet_since = now_seconds;
  ++local_in_flight;
  was_tried = true;
}

bool replica_stats::apply_load_report(const rpc::load_report& load, report_source source,
                                      double now_seconds) {
  quiet_since = now_seconds;
  const double measured_at = now_seconds - to_seconds(load.age);
  if (measured_at < reported_at) return false;
  // Subtract this router's own calls from the reported load. The report still counts the request that it
  // responds to, but `local_in_flight` no longer does. A `caller_in_flight` of 0 is a real count only if the
  // replica returned the request unexecuted (a redirect). Otherwise 0 means that the replica does not provide
  // the count, so `local_in_flight` is used instead.
  const double responded = source == report_source::request ? 1 : 0;
  const double reported_local = load.caller_in_flight > 0 || source == report_source::redirect
                                    ? load.caller_in_flight
                                    : local_in_flight + responded;
  const double total_remaining = load.in_flight - responded;
  const double local_remaining = reported_local - responded;
  const double local_share = total_remaining > 0 ? std::clamp(local_remaining / total_remaining, 0., 1.) : 0;
  local_suspended = static_cast<float>(load.suspended * local_share);
  other_load = std::max(0., total_remaining - load.suspended - (local_remaining - local_suspended));
  reported_at = measured_at;
  workers = std::max(1u, load.workers);
  limit = load.limit > 0 ? load.limit : workers;
  return true;
}

// Updates the moving average of the service time. As in peak EWMA, a high sample raises the estimate
// immediately, but only if it is more than twice the estimate, so that stalls have this effect and normal
// variance does not. The first samples are averaged, because a single one would otherwise dominate for
// seconds.
void replica_stats::add_service_time_sample(double sample, double fleet_median, double decay_time,
                                            double now_seconds) {
  const double bounded =
      std::clamp(sample, min_relative_sample * fleet_median, max_relative_sample * fleet_median);
  if (service_time <= 0) service_time = bounded;
  const double decay = decay_after(now_seconds - service_time_at, decay_time);
  const double excess = bounded / 2 - service_time;
  const double sample_weight = std::max(1 - decay, 1. / (samples + 1));
  service_time +=
      excess > 0 && samples > 1 ? spike_weight * excess : sample_weight * (bounded - service_time);
  service_time_at = now_seconds;
}

void replica_stats::cut_capacity(double now_seconds) {
  overload_cut = static_cast<float>(std::min(1 - (1 - capacity_cut(now_seconds)) * .5, max_overload_cut));
  overload_cut_at = now_seconds;
}

}  // namespace troupe::balancing
