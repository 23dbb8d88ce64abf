// The counters from which the dashboard and the `troupe` command compute rates and percentiles. Each type
// holds either cumulative totals or their increase over an interval. The counts are floating-point numbers,
// because an increase is scaled if a node was polled late.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include <troupe/result.hpp>

#include "base/method_metrics.hpp"

namespace troupe::cluster_view {

/// The status codes and the latency histogram of a set of calls.
struct call_counts {
  std::array<double, std::tuple_size_v<decltype(method_totals::counts_by_code)>> by_code{};
  /// The executed calls, in the buckets of `method_totals::bucket_bounds`.
  std::array<double, std::tuple_size_v<decltype(method_totals::bucket_counts)>> by_latency{};

  double total() const;
  double executed() const;
  /// Counts every status except OK and CANCELLED. Cancellations are routine, because a router cancels the
  /// slower attempt of a hedged call.
  double errors() const;
  /// Returns the error rate that all tools show: `errors` as a share of `total`, or 0 if there are no calls.
  double error_share() const;
  /// Counts the errors that indicate a defect of the service rather than of the request: UNKNOWN,
  /// DEADLINE_EXCEEDED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE and DATA_LOSS. OpenTelemetry uses the same list.
  double server_errors() const;
  /// Returns the most frequent of the codes that `errors` counts, or `ok` if there is no error.
  code most_common_error() const;
  /// Like `most_common_error`, for the codes that `server_errors` counts.
  code most_common_server_error() const;
  /// Returns the latency in seconds below which the share `fraction` (0 to 1) of the executed calls lies,
  /// interpolated within its bucket. Returns NaN if no call was executed.
  double percentile(double fraction) const;
  /// Returns the number of executed calls that took longer than `seconds`, interpolated likewise.
  double count_slower_than(double seconds) const;

  static auto fields_of(auto& self) { return std::tie(self.by_code, self.by_latency); }
};

/// The requests from one calling service.
struct caller_counts {
  call_counts calls;              // without latencies; every code but OK and CANCELLED counts as UNKNOWN
  double seconds = 0;             // the total time from arrival to completion
  double background_seconds = 0;  // the part of `seconds` for which no request of the caller waited

  /// Returns the mean latency in seconds. REQUIRES: there are calls.
  double mean() const { return seconds / calls.total(); }

  static auto fields_of(auto& self) { return std::tie(self.calls, self.seconds, self.background_seconds); }
};

/// The part of the round trips to a replica that was not spent at the replica.
struct network_counts {
  double responses = 0, seconds = 0;

  /// Returns the mean in seconds, or 0 without a response.
  double mean() const { return responses > 0 ? seconds / responses : 0; }

  static auto fields_of(auto& self) { return std::tie(self.responses, self.seconds); }
};

/// The counters of one replica, or their sum over a service's replicas.
struct replica_counters {
  call_counts calls;
  /// The requests that were rejected because of overload, by the stage that rejected them.
  std::map<std::string, double> shed;
  /// The requests that were rejected because the replica was starting, draining or not ready.
  double unready_rejections = 0;
  double restarts = 0, store_errors = 0, dead_letters = 0;
  double store_operations = 0, store_seconds = 0;  // the loads and saves, and their total latency
  network_counts network;  // in the history, as measured by the caller with the lowest mean

  double total_shed() const;

  static auto fields_of(auto& self) {
    return std::tie(self.calls, self.shed, self.unready_rejections, self.restarts, self.store_errors,
                    self.dead_letters, self.store_operations, self.store_seconds, self.network);
  }
};

/// The server-side counters of a service.
struct server_counters {
  replica_counters totals;
  std::map<std::string, call_counts> methods;
  /// By calling service. The name is empty for the calls that no service made, such as a gateway's.
  std::map<std::string, caller_counts> callers;

  static auto fields_of(auto& self) { return std::tie(self.totals, self.methods, self.callers); }
};

/// The client-side counters of a service. Each call counts once, however many attempts it took.
struct client_counters {
  call_counts calls;  // without latencies
  double retried = 0, throttled = 0;

  static auto fields_of(auto& self) { return std::tie(self.calls, self.retried, self.throttled); }
};

/// How a gateway has ended a request. The members are the labels of `troupe_gateway_requests_total`.
struct gateway_outcome {
  std::string port, service, method, status;
  code error_code = code::ok;
  std::string reason;

  /// Returns false for the calls of an attached server.
  bool is_external() const { return port != "outbound"; }
  /// Returns true for an error that the gateway has produced, and not only forwarded.
  bool is_rejection() const;
  /// Returns "SERVICE.METHOD", or "unknown".
  std::string target() const { return service == "unknown" ? service : service + "." + method; }

  auto operator<=>(const gateway_outcome&) const = default;
};

/// The counters of a node's gateway ports, or their sum over several nodes.
struct gateway_counters {
  /// Omits the gateway's own endpoints, such as health probes and the dashboard.
  std::map<gateway_outcome, double> requests;
  std::map<std::string, double> closed_connections;  // by reason

  /// Returns the status codes of the requests for which `is_selected` is true.
  call_counts calls(const std::function<bool(const gateway_outcome&)>& is_selected) const;

  static auto fields_of(auto& self) { return std::tie(self.requests, self.closed_connections); }
};

/// Replaces each number in `target` with `operation(number, the corresponding number in other)`. A map entry
/// that only `other` has is first added to `target` as zero.
template <class Counters, class Operation>
void combine(Counters& target, const Counters& other, const Operation& operation) {
  if constexpr (std::is_same_v<Counters, double>) {
    target = operation(target, other);
  } else if constexpr (requires { typename Counters::mapped_type; }) {
    for (const auto& [name, counters] : other) combine(target[name], counters, operation);
  } else if constexpr (requires { target.size(); }) {
    for (std::size_t i = 0; i < target.size(); ++i) combine(target[i], other[i], operation);
  } else {
    const auto targets = Counters::fields_of(target);
    const auto others = Counters::fields_of(other);
    [&]<std::size_t... Index>(std::index_sequence<Index...>) {
      (combine(std::get<Index>(targets), std::get<Index>(others), operation), ...);
    }
    (std::make_index_sequence<std::tuple_size_v<decltype(targets)>>());
  }
}

template <class Counters>
void add(Counters& total, const Counters& part) {
  combine(total, part, std::plus());
}

/// Returns the increase from `previous` to `current`, multiplied by `scale`. No number is negative.
template <class Counters>
Counters increase(Counters current, const Counters& previous, double scale) {
  combine(current, previous, [](double now, double before) { return std::max(now - before, 0.); });
  combine(current, current, [scale](double count, double) { return count * scale; });
  return current;
}

}  // namespace troupe::cluster_view
