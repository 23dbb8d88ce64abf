// The state machine of the gRPC server, which decides whether its services are ready. It does no I/O.
//
// Only a response to a health check makes a service ready. A connection or another sign of life does not.
// Source: "GRPC Health Checking Protocol" in the gRPC repository.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "grpc_protocol.hpp"

namespace troupe::attach {

/// Returns true if the health service does not know the name that it was asked about.
bool is_unknown_service(const call_result& check, std::string_view response);

class server_status {
 public:
  enum class phase : std::uint8_t {
    gone,          // It has not started, has stopped, or has an unusable schema.
    running,       // Each service is ready if it passes its health checks.
    unresponsive,  // It is connected, but does no I/O.
  };

  /// Forgets all health checks, because another process may take the server's place.
  void on_gone(std::string reason);
  /// Records that the server is connected, and that the node hosts its schema.
  void on_attached();
  void on_responsiveness(bool is_responsive);
  void on_health(const std::string& service, const call_result& check, std::string_view response);

  phase current_phase() const { return phase_; }
  /// Returns why `service` is not ready, or an empty string if it is.
  std::string problem_of(const std::string& service) const;

 private:
  phase phase_ = phase::gone;
  std::string outage_ = "the gRPC server has not responded yet";
  std::map<std::string, std::string> problems_;  // of the services that have been checked
};

}  // namespace troupe::attach
