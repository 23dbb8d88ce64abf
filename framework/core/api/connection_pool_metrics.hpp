// The metrics of one `connection_pool`; see framework/docs/reference/metrics.md.
#pragma once

#include <string_view>

#include <troupe/metrics.hpp>

namespace troupe {

struct connection_pool_metrics {
  connection_pool_metrics(const metrics::registry& registry, std::string_view pool)
      : in_use(registry.gauge_family("troupe_pool_connections_in_use", "Connections that jobs hold", {"pool"})
                   .with(pool)),
        waiting(
            registry.gauge_family("troupe_pool_waiting_jobs", "Jobs that wait to run", {"pool"}).with(pool)),
        wait_time(
            registry.histogram_family("troupe_pool_wait_duration_seconds", "Wait time", {"pool"}).with(pool)),
        run_time(
            registry.histogram_family("troupe_pool_run_duration_seconds", "Run time", {"pool"}).with(pool)),
        jobs(registry.counter_family("troupe_pool_jobs_total", "Jobs that have ended", {"pool", "code"})),
        discarded(registry.counter_family("troupe_pool_discarded_connections_total",
                                          "Connections closed instead of reused", {"pool", "reason"})) {}

  metrics::gauge in_use, waiting;
  metrics::histogram wait_time, run_time;
  metrics::family<metrics::counter> jobs, discarded;
};

}  // namespace troupe
