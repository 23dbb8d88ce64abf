#include "outcome.hpp"

#include <algorithm>
#include <array>
#include <numeric>
#include <string>

namespace troupe::simulator {

namespace {

double quantile(std::vector<float>& values, double q) {
  if (values.empty()) return 0;
  const auto index = static_cast<std::size_t>(q * static_cast<double>(values.size() - 1));
  std::nth_element(values.begin(), values.begin() + static_cast<std::ptrdiff_t>(index), values.end());
  return values[index];
}

bool is_affected(const scenario& config, std::uint32_t server) {
  return std::any_of(config.incidents.begin(), config.incidents.end(),
                     [&](const incident& event) { return event.first <= server && server <= event.last; });
}

// Attempt counts for one time interval. `affected` counts the attempts sent to servers with an injected
// fault.
struct attempt_counts {
  double total = 0, affected = 0, rejected = 0;
};

attempt_counts count_attempts(const scenario& config, const time_series& series, duration from,
                              duration until) {
  attempt_counts sum;
  const auto end = std::min<std::size_t>(series.rows(), static_cast<std::size_t>(until / time_series::step));
  for (auto row = static_cast<std::size_t>(from / time_series::step); row < end; ++row)
    for (std::uint32_t i = 0; i < series.servers; ++i) {
      const double sent = series.sent[row * series.servers + i];
      sum.total += sent;
      sum.rejected += series.rejected[row * series.servers + i];
      if (is_affected(config, i)) sum.affected += sent;
    }
  return sum;
}

void add_metrics(const scenario& config, const std::vector<sample>& samples, const time_series& series,
                 duration from, duration until, const std::string& suffix, outcome& summary) {
  std::vector<float> latencies;
  double requests = 0, successes = 0, local = 0, light_requests = 0, light_failures = 0;
  std::array<double, rpc::criticality_count> requests_by_criticality{}, failures_by_criticality{};
  for (const auto& finished : samples) {
    if (finished.arrived < to_seconds(from) || finished.arrived >= to_seconds(until)) continue;
    ++requests;
    if (finished.is_local) ++local;
    if (finished.status == call_status::success) ++successes;
    const auto kind = static_cast<std::size_t>(finished.criticality);
    ++requests_by_criticality[kind];
    light_requests += finished.from_light_client ? 1 : 0;
    light_failures += finished.from_light_client && finished.status != call_status::success ? 1 : 0;
    if (finished.status != call_status::success) ++failures_by_criticality[kind];
    if (finished.status == call_status::success || finished.status == call_status::timed_out)
      latencies.push_back(finished.latency);
  }
  auto& metrics = summary.metrics;
  const auto put = [&](const std::string& name, double value) { metrics[name + suffix] = value; };
  put("p50_ms", quantile(latencies, .5) * 1e3);
  put("p90_ms", quantile(latencies, .9) * 1e3);
  put("p99_ms", quantile(latencies, .99) * 1e3);
  put("p999_ms", quantile(latencies, .999) * 1e3);
  put("mean_ms", latencies.empty() ? 0
                                   : std::accumulate(latencies.begin(), latencies.end(), 0.) /
                                         static_cast<double>(latencies.size()) * 1e3);
  const double failures = requests - successes;
  put("completed", requests);
  put("errors_percent", requests > 0 ? failures / requests * 100 : 0);
  put("failed", failures);
  put("light_clients_errors_percent", light_requests > 0 ? light_failures / light_requests * 100 : 0);
  for (std::uint8_t k = 0; k < rpc::criticality_count; ++k)
    put(std::string(to_string(rpc::criticality_from_wire(k))) + "_errors_percent",
        requests_by_criticality[k] > 0 ? failures_by_criticality[k] / requests_by_criticality[k] * 100 : 0);
  put("goodput", successes / to_seconds(until - from));
  put("local_percent", requests > 0 ? local / requests * 100 : 0);
  const auto sent = count_attempts(config, series, from, until);
  put("attempts_per_request", requests > 0 ? sent.total / requests : 0);
  put("admitted_per_request", requests > 0 ? (sent.total - sent.rejected) / requests : 0);
  put("share_percent", sent.total > 0 ? sent.affected / sent.total * 100 : 0);
}

// Returns the longest recovery time after any injected fault, in seconds. Recovery lasts from the end of the
// fault until the first affected server gets at least 80% of an equal share of the traffic over one second.
double recovery_seconds(const scenario& config, const time_series& series) {
  constexpr std::size_t rows_per_second = 10;
  double longest = 0;
  for (const auto& event : config.incidents) {
    if (event.kind == incident_kind::restart) continue;
    const auto end = event.kind == incident_kind::outlier ? event.from + event.latency : event.until;
    if (end <= duration{0} || end >= config.run_duration) continue;
    const auto start = static_cast<std::size_t>(end / time_series::step);
    double elapsed = to_seconds(config.run_duration - end);
    for (std::size_t row = start; row + rows_per_second <= series.rows(); ++row) {
      double server_attempts = 0, total = 0;
      for (std::size_t k = row; k < row + rows_per_second; ++k)
        for (std::uint32_t i = 0; i < series.servers; ++i) {
          const double sent = series.sent[k * series.servers + i];
          total += sent;
          if (i == event.first) server_attempts += sent;
        }
      if (total == 0 || server_attempts / total < .8 / series.servers) continue;
      elapsed = static_cast<double>(row - start) / static_cast<double>(rows_per_second);
      break;
    }
    longest = std::max(longest, elapsed);
  }
  return longest;
}

double traffic_imbalance(const time_series& series) {
  std::vector<double> sums(series.servers);
  for (std::size_t k = 0; k < series.sent.size(); ++k) sums[k % series.servers] += series.sent[k];
  const double total = std::accumulate(sums.begin(), sums.end(), 0.);
  return total > 0 ? *std::max_element(sums.begin(), sums.end()) * series.servers / total : 0;
}

}  // namespace

outcome compute_outcome(const scenario& config, const std::vector<sample>& samples,
                        const run_counters& counters, time_series series) {
  outcome summary;
  add_metrics(config, samples, series, config.warm_up, config.run_duration, "", summary);
  for (const auto& period : config.windows)
    add_metrics(config, samples, series, period.from, period.until, "@" + period.name, summary);
  const auto requests = static_cast<double>(std::max<std::uint64_t>(1, counters.requests));
  summary.metrics["requests"] = static_cast<double>(counters.requests);
  summary.metrics["attempts_per_request"] = static_cast<double>(counters.attempts) / requests;
  summary.metrics["admitted_per_request"] =
      static_cast<double>(counters.attempts - counters.rejected) / requests;
  summary.metrics["probes_per_request"] = static_cast<double>(counters.probes) / requests;
  summary.metrics["probes_and_redirects_per_request"] =
      static_cast<double>(counters.probes + counters.redirected) / requests;
  summary.metrics["retries"] = static_cast<double>(counters.retries);
  summary.metrics["rif_max_over_mean"] =
      counters.mean_in_flight > 0 ? counters.max_in_flight / counters.mean_in_flight : 0;
  summary.metrics["streams_max_over_mean"] =
      counters.mean_streams > 0 ? counters.max_streams / counters.mean_streams : 0;
  summary.metrics["share_max_over_mean"] = traffic_imbalance(series);
  summary.metrics["recovery_s"] = recovery_seconds(config, series);
  summary.series = std::move(series);
  return summary;
}

}  // namespace troupe::simulator
