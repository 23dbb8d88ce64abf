// The results of one simulation run: a sample for each request, and the metrics computed from the samples.
//
// Latency metrics cover requests that succeeded or timed out. A successful request's latency excludes the
// time that its handler deliberately awaited, and a timed-out request's latency is its timeout. Other
// failures count only as errors, because otherwise a server that fails fast would improve the latency
// metrics.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <troupe/method_traits.hpp>

#include "policy.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

/// One finished request. `arrived` is in seconds since the start of the run, and `latency` is in seconds.
struct sample {
  float arrived = 0;
  float latency = 0;
  std::uint16_t server = 0;  // target of the last attempt
  call_status status = call_status::success;
  bool is_local = true;  // whether the server is in the router's zone
  rpc::criticality criticality = rpc::criticality::normal;
  /// True if the router that sent the request has no entry in the scenario's `arrivals.shares`, and so splits
  /// the remaining traffic with the other such routers.
  bool from_light_client = false;
};

/// Per-server counts over time, used for charts and recovery times. Each vector is a row-major matrix with
/// one row per 100 ms and one column per server.
struct time_series {
  static constexpr duration step = 100ms;
  std::uint32_t servers = 0;
  std::vector<std::uint32_t> sent;
  /// Rejected attempts, counted at the time they were sent. Has the same size as `sent`.
  std::vector<std::uint32_t> rejected;
  std::vector<std::uint32_t> in_flight;

  std::size_t rows() const { return servers == 0 ? 0 : sent.size() / servers; }
};

/// Totals for one simulation run. Only `retries` includes the warm-up period.
struct run_counters {
  std::uint64_t requests = 0, attempts = 0, rejected = 0, probes = 0, redirected = 0;
  std::uint64_t retries = 0;  // how often servers executed a request again
  /// Each tick samples the maximum and the mean number of requests in flight per server. These fields are the
  /// sums of the samples.
  double max_in_flight = 0, mean_in_flight = 0;
  /// The maximum and the mean number of open streams per server. Both are sampled at every simulation tick,
  /// and the samples are summed.
  double max_streams = 0, mean_streams = 0;
};

struct outcome {
  /// Metrics by name. The following are computed for the whole run and, as "name@window", for each window:
  /// - `p50_ms`, `p90_ms`, `p99_ms`, `p999_ms`, `mean_ms`: latency.
  /// - `completed`, `failed`: the number of finished requests, and how many of them did not succeed.
  /// - `goodput`: successful requests per second.
  /// - `errors_percent`: the error rate. `critical_errors_percent` and so on give it for each criticality,
  ///   and `light_clients_errors_percent` for the routers that have no entry in `arrivals.shares`.
  /// - `attempts_per_request`, `admitted_per_request`: all attempts, and the attempts that were not rejected.
  /// - `local_percent`: requests whose last attempt stayed in the router's zone.
  /// - `share_percent`: attempts sent to servers that an incident affects.
  ///
  /// The following are computed only for the whole run:
  /// - `requests`, `retries`, `probes_per_request`, `probes_and_redirects_per_request`.
  /// - `rif_max_over_mean`, `streams_max_over_mean`, `share_max_over_mean`: the imbalance between servers in
  ///   requests in flight, open streams and attempts received.
  /// - `recovery_s`: seconds from the end of an incident until the server regains its share of the traffic.
  std::map<std::string, double> metrics;
  time_series series;

  bool operator==(const outcome& other) const { return metrics == other.metrics; }
};

outcome compute_outcome(const scenario& config, const std::vector<sample>& samples,
                        const run_counters& counters, time_series series);

}  // namespace troupe::simulator
