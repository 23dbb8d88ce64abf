#include "cluster_view/status_reader.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>
#include <string_view>

#include "admission/admission_decision.hpp"
#include "base/admin_services.hpp"
#include "base/name_validation.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe {

namespace {

using cluster_view::node_status;

constexpr capnp::uint max_services = 1000, max_series = 100'000, max_labels = 8, max_other_entries = 256;

std::string read_name(capnp::Text::Reader text) {
  return std::string(wire::view_of(text).substr(0, max_service_name_bytes));
}
std::string read_message(capnp::Text::Reader text) { return std::string(wire::read_reason(text)); }

duration read_micros(std::uint64_t micros) {
  constexpr auto fifty_years = to_micros(50 * 365 * 24h);
  return std::chrono::microseconds(std::min(micros, fifty_years));
}

/// Calls `visit` for the first `limit` elements of `list`.
void visit_first(capnp::uint limit, const auto& list, const auto& visit) {
  for (capnp::uint i = 0; i < std::min(list.size(), limit); ++i) visit(list[i]);
}

/// One series of a metric.
struct metric_sample {
  admin::Metric::Reader family;
  admin::Metric::Series::Reader series;
  std::string name = read_name(family.getName());
  double value = std::isnan(series.getValue()) ? 0 : std::clamp(series.getValue(), 0., 1e19);

  /// Returns an empty string if the metric has no such label.
  std::string label(std::string_view wanted) const {
    const auto names = family.getLabels(), values = series.getLabelValues();
    for (capnp::uint i = 0; i < std::min({names.size(), values.size(), max_labels}); ++i)
      if (wire::view_of(names[i]) == wanted) return read_name(values[i]);
    return {};
  }

  /// Returns the buckets of a histogram, or else the value of a counter with the label `code`.
  cluster_view::call_counts calls() const {
    cluster_view::call_counts counts;
    const auto buckets = series.getBucketCounts();
    for (capnp::uint i = 0; i < buckets.size() && i < counts.by_latency.size(); ++i)
      counts.by_latency[i] = static_cast<double>(buckets[i]);
    if (buckets.size() > 0) return counts;
    counts.by_code[static_cast<std::size_t>(status_code())] = value;
    return counts;
  }

  code status_code() const {
    const auto status_name = label("code");
    for (std::size_t i = 0; i < cluster_view::call_counts().by_code.size(); ++i)
      if (to_string(static_cast<code>(i)) == status_name) return static_cast<code>(i);
    return code::unknown;
  }
};

void read_rejections(const metric_sample& sample, cluster_view::hosted_service& hosted) {
  using admission::reject_reason;
  const auto name = sample.label("reason");
  for (std::size_t i = 0; i < admission::reject_reason_count; ++i) {
    const auto reason = static_cast<reject_reason>(i);
    if (to_string(reason) != name) continue;
    hosted.rejections[name] = {static_cast<std::uint64_t>(sample.value),
                               read_message(sample.series.getDetail())};
    if (is_caused_by_load(reason))
      hosted.counters.totals.shed[name] = sample.value;
    else if (reason != reject_reason::injected_fault && reason != reject_reason::rate_limit)
      hosted.counters.totals.unready_rejections += sample.value;
  }
}

void read_hosted(const metric_sample& sample, cluster_view::hosted_service& hosted) {
  const auto& name = sample.name;
  auto& [totals, methods, callers] = hosted.counters;
  hosted.metrics[name] += sample.value;
  if (name == "server_requests" || name == "server_request_duration_seconds") {
    const auto calls = sample.calls();
    add(methods[sample.label("method")], calls);
    add(totals.calls, calls);
  }
  if (name == "server_caller_requests") add(callers[sample.label("caller")].calls, sample.calls());
  if (name == "server_caller_seconds") callers[sample.label("caller")].seconds = sample.value;
  if (name == "server_caller_background_seconds")
    callers[sample.label("caller")].background_seconds = sample.value;
  if (name == "server_rejected_requests") read_rejections(sample, hosted);
  if (name == "server_persistent_timeouts") hosted.timeout_warning = read_message(sample.series.getDetail());
  if (name == "server_restarts") totals.restarts = sample.value;
  if (name == "actor_store_errors") totals.store_errors += sample.value;
  if (name == "actor_store_duration_seconds" && sample.label("operation") != "scan") {
    totals.store_seconds += sample.value;
    visit_first(max_other_entries, sample.series.getBucketCounts(), [&](std::uint64_t count) {
      hosted.counters.totals.store_operations += static_cast<double>(count);
    });
  }
  if (name == "actor_dead_letters") totals.dead_letters = sample.value;
}

void read_called(const metric_sample& sample, cluster_view::called_service& called) {
  const auto& name = sample.name;
  if (name == "client_calls") add(called.counters.calls, sample.calls());
  if (name == "client_retried_calls") called.counters.retried = sample.value;
  if (name == "client_throttled_calls") called.counters.throttled = sample.value;
  if (name == "client_timed_responses") called.network[sample.label("replica")].responses = sample.value;
  if (name == "client_network_seconds") called.network[sample.label("replica")].seconds = sample.value;
  if (name == "client_replica_ejected")
    called.ejections[sample.label("replica")] = read_message(sample.series.getDetail());
}

void read_gateway(const metric_sample& sample, node_status& status) {
  const cluster_view::gateway_outcome outcome{sample.label("port"),   sample.label("service"),
                                              sample.label("method"), sample.label("status"),
                                              sample.status_code(),   sample.label("reason")};
  if (sample.name == "gateway_connections_closed") {
    status.gateway.closed_connections[outcome.reason] += sample.value;
  } else if (sample.name != "gateway_requests") {
    if (outcome.is_external()) status.gateway_metrics[sample.name] = sample.value;
  } else if (outcome.service != gateway_endpoints_name) {
    status.gateway.requests[outcome] = sample.value;
    // Without a schema, the gateway cannot pass a call to the router, which counts all other failed calls.
    if (outcome.reason == "no_replica" && outcome.service != "unknown" && status.called.size() < max_services)
      add(status.called[outcome.service].counters.calls, sample.calls());
  }
}

void read_sample(const metric_sample& sample, node_status& status) {
  const auto service = sample.label("service");
  if (sample.name == "connections") {
    (sample.label("direction") == "in" ? status.inbound_connections : status.outbound_connections) =
        sample.value;
  } else if (sample.name.starts_with("gateway_")) {
    read_gateway(sample, status);
  } else if (sample.name.starts_with("client_")) {
    if (!is_admin_service(service) &&
        (status.called.size() < max_services || status.called.contains(service)))
      read_called(sample, status.called[service]);
  } else if (const auto hosted = status.hosted.find(service); hosted != status.hosted.end()) {
    read_hosted(sample, hosted->second);
  }
}

node_status read_unchecked(admin::NodeStatus::Reader reader, time_point now) {
  node_status status;
  status.epoch = reader.getEpoch();
  status.uptime = read_micros(reader.getUptimeMicros());
  status.cpu_time = read_micros(reader.getCpuMicros());
  status.event_loop_lag = read_micros(reader.getEventLoopLagMicros());
  status.cores = reader.getCores();
  status.resident_bytes = reader.getResidentBytes();
  status.memory_limit_bytes = reader.getMemoryLimitBytes();
  visit_first(max_other_entries, reader.getCertificates(), [&](auto certificate) {
    status.certificates.push_back(
        {read_name(certificate.getOption()), certificate.getSecondsLeft(), certificate.getNeedsRenewal()});
  });
  visit_first(max_other_entries, reader.getDisagreements(), [&](auto entry) {
    status.disagreements.push_back({read_name(entry.getService()), read_message(entry.getTopic()),
                                    read_message(entry.getDescription())});
  });
  visit_first(max_other_entries, reader.getActions(), [&](admin::NodeStatus::Action::Reader action) {
    status.actions.push_back({action.getNumber(), now - read_micros(action.getAgoMicros()),
                              read_name(action.getService()), read_message(action.getDescription())});
  });
  visit_first(max_services, reader.getServices(), [&](admin::ServiceInfo::Reader info) {
    status.hosted[read_name(info.getName())] = {.placement = read_name(info.getPlacement()),
                                                .has_actors = info.getHasActors(),
                                                .store_problem = read_message(info.getStoreProblem()),
                                                .unready_reason = read_message(info.getUnreadyReason())};
  });
  capnp::uint series_left = max_series;
  visit_first(max_other_entries, reader.getMetrics(), [&](admin::Metric::Reader family) {
    visit_first(series_left, family.getSeries(), [&](auto series) { read_sample({family, series}, status); });
    series_left -= std::min(series_left, family.getSeries().size());
  });
  return status;
}

}  // namespace

result<node_status> read_status(admin::Admin::StatusResults::Reader response, time_point now) {
  return wire::try_read<node_status>("the node's status is malformed",
                                     [&] { return read_unchecked(response.getStatus(), now); });
}

}  // namespace troupe
