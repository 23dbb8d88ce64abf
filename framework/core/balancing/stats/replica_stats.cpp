#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

void replica_stats::apply_load_report(const rpc::load_report& load, double now_seconds) {
  silent_since = -1;
  const double measured_at = now_seconds - to_seconds(load.age);
  if (measured_at < reported_at) return;
  reported_at = measured_at;
  other_load = static_cast<float>(std::max(load.in_flight - load.caller_in_flight, 0.));
  workers = std::max(1u, load.workers);
  latency = to_seconds(load.recent.queue_delay + load.recent.service_time);
  latency_at = measured_at - to_seconds(load.recent.age);
  times.service = to_seconds(load.recent.service_time);
  concurrency = std::max(static_cast<float>(workers), load.recent.concurrency);
  times.per_request = latency / concurrency;
}

void replica_stats::record_network_latency(double sample, double now_seconds, double min_lifetime) {
  const double old_weight = network_weight(now_seconds, min_lifetime);
  network_samples = std::min(network_samples + 1, rpc::latency_window);
  times.network += (sample - times.network) * std::max(1 - old_weight, 1. / network_samples);
  network_at = now_seconds;
}

void replica_stats::cut_capacity(double now_seconds) {
  constexpr double max_cut = .95;
  overload_cut = static_cast<float>(std::min(1 - (1 - capacity_cut(now_seconds)) * .5, max_cut));
  overload_cut_at = now_seconds;
}

}  // namespace troupe::balancing
