// What is known about the gRPC server, and whether its services are therefore ready.
//
// Source: "GRPC Health Checking Protocol" in the gRPC repository.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "orca.hpp"

namespace troupe::attach {

/// The outcome of one call to `grpc.health.v1.Health/Check`.
enum class health : std::uint8_t {
  serving,
  not_serving,
  unknown_service,  // ask for the empty name instead
  unimplemented,    // the server has no health service, so it counts as serving
  no_verdict,       // for example, the server is overloaded or wants credentials
};
health parse_health(code status, std::string_view response);

/// Returns true if `status` reads like gRPC's own report of a lost connection, or of a call that a stopping
/// server has cancelled. Only the text distinguishes those from the errors of a handler.
bool is_transport_error(const error& status);

enum class liveness : std::uint8_t {
  unknown,  // the server has never been checked
  alive,
  unresponsive,  // idempotent calls fail over
  lost,          // it has been unresponsive for so long that the other calls fail too
};

struct server_status {
  /// `reason` explains why the server cannot be used until the next `on_response`.
  void on_outage(std::string reason);
  /// Records a sign of life on a connection that works.
  void on_response();
  void on_health(const std::string& service, health verdict);
  /// Returns why `service` is not ready, or an empty string if it is.
  std::string problem_of(const std::string& service) const;

  friend bool operator==(const server_status&, const server_status&) = default;

  attach::liveness liveness = liveness::unknown;
  std::string outage;
  std::set<std::string> not_serving;
  load_metrics load;
  time_point load_reported_at{};
};

/// Shares the status between the monitor and the services. Thread-safe.
class shared_status {
 public:
  /// Returns the status. `on_change` is called once, on any thread, when that has become outdated.
  server_status watch(std::function<void()> on_change);
  void update(const std::function<void(server_status&)>& change);
  /// Ignores an empty report, and one that follows another within 100 ms.
  void report_load(load_metrics load, time_point now);

 private:
  std::mutex mutex_;
  server_status status_;
  std::vector<std::function<void()>> watchers_;
};

}  // namespace troupe::attach
