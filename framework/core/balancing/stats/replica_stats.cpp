#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

bool replica_stats::apply_load(const rpc::load_report& report, double now_seconds) {
  silent_since = -1;
  const double measured_at = now_seconds - to_seconds(report.age);
  if (measured_at < reported_at) return false;
  reported_at = measured_at;
  workers = std::max(1u, report.workers);
  const double all = std::max(report.in_flight - report.caller_in_flight, 0.);
  // Long waits rarely start or end while a report is in transit, so this router's current ones are those in
  // it.
  const double other_long_waits = report.long_waits - (local_loads.back() - local_loads.front());
  other_loads = {all - std::clamp(other_long_waits, 0., all), all};
  return true;
}

void method_times::apply(const rpc::load_report& report, const replica_stats& replica) {
  const rpc::recent_requests& recent = report.recent;
  number = report.method;
  const double reported_measurement = replica.reported_at - to_seconds(recent.age);
  if (is_inferred && (reported_measurement < measured_at || recent.concurrency == 0)) return;
  is_inferred = false;
  measured_at = reported_measurement;
  latency = to_seconds(recent.queue_delay + recent.service_time);
  service = to_seconds(recent.service_time);
  // An inferred time stays as far as the recent one confirms it, because the replica's own may lag or be
  // unknown.
  long_run_service = std::max(to_seconds(recent.long_run_service_time), std::min(long_run_service, service));
  concurrency = std::max<double>(replica.workers, recent.concurrency);
  per_request = latency / concurrency;
}

void method_times::infer(double service_time, double long_run_time, const replica_times& median,
                         double evidence_at) {
  is_inferred = true;
  measured_at = evidence_at;
  latency = service = service_time;
  per_request = median.per_request * service_time / median.service;
  long_run_service = std::max(long_run_service, long_run_time);
}

void replica_stats::record_network_latency(double sample, double now_seconds, double min_lifetime) {
  const double old_weight = network_weight(now_seconds, min_lifetime);
  network_samples = std::min(network_samples + 1, rpc::latency_window);
  network += (sample - network) * std::max(1 - old_weight, 1. / network_samples);
  network_at = now_seconds;
}

void replica_stats::cut_capacity(double now_seconds) {
  constexpr double max_cut = .95;
  overload_cut = static_cast<float>(std::min(1 - (1 - capacity_cut(now_seconds)) * .5, max_cut));
  overload_cut_at = now_seconds;
}

}  // namespace troupe::balancing
