// The operations that a request's `context` needs from the object that runs the service's handlers.
#pragma once

#include <string>

#include <troupe/detail/logger.hpp>
#include <troupe/interface.hpp>

#include "api/running_call.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

class background_tasks;
class context;
class service_hooks;
struct node_telemetry;

class handler_host {
 public:
  /// Returns the actor's tasks that belong to no request.
  virtual background_tasks& background() = 0;
  /// Returns the lifecycle of the actor's service, or null if the actor runs no service.
  virtual service_hooks* hooks() { return nullptr; }
  /// Returns true if a request is running, other than an open stream.
  virtual bool has_running_handler() const { return false; }
  /// Returns the logger that handlers write to.
  virtual spdlog::logger& log() = 0;
  /// Returns the destinations of the node's custom metrics and spans.
  virtual const node_telemetry& telemetry() const = 0;
  /// Returns the request's method, or null if the actor's service does not have it.
  virtual const method_descriptor* find_method(const server::incoming_request&) const { return nullptr; }
  virtual call_label label_of(const server::incoming_request&) const { return {}; }
  /// Logs `message`, with which the request of `ctx` is about to fail, and which may quote an exception. Only
  /// the callers that may read exceptions will get it.
  virtual void report_private_failure(const context&, const std::string& /*message*/) {}

 protected:
  ~handler_host() = default;
};

}  // namespace troupe
