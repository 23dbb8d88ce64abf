// The operations that a request's `context` needs from the object that runs the service's handlers.
#pragma once

#include <cstdint>

#include <troupe/detail/logger.hpp>

#include "api/running_call.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

class background_tasks;
class service_hooks;
struct node_telemetry;

class handler_host {
 public:
  /// Returns the actor's tasks that belong to no request.
  virtual background_tasks& background() = 0;
  /// Returns the lifecycle of the actor's service, or null if the actor runs no service.
  virtual service_hooks* hooks() { return nullptr; }
  /// Returns the logger that handlers write to.
  virtual spdlog::logger& log() = 0;
  /// Returns the destinations of the node's custom metrics and spans.
  virtual const node_telemetry& telemetry() const = 0;
  /// Returns true if the request's method is declared `readOnly`.
  virtual bool is_read_only(const server::incoming_request& request) const = 0;
  /// Returns the id of the error type that the request's method declares, or 0 if it declares none.
  virtual std::uint64_t error_type_of(const server::incoming_request&) const { return 0; }
  virtual call_label label_of(const server::incoming_request&) const { return {}; }

 protected:
  ~handler_host() = default;
};

}  // namespace troupe
