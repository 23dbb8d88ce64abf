// Canary traffic: a steady background load that measures how an operation on a cluster, such as a restart or
// a chaos step, affects its callers.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <troupe/reflection/interface_view.hpp>

#include "caller_options.hpp"
#include "connection.hpp"
#include "load/generator.hpp"
#include "load/params_template.hpp"

namespace troupe::command {

/// Canary calls that are still in flight this long after the load has stopped count as failed.
inline constexpr duration canary_drain_timeout = 1min;

class canary_load {
 public:
  /// `cluster` must outlive this object.
  canary_load(connection& cluster, caller_options caller) : cluster_(cluster), caller_(std::move(caller)) {}

  /// Adds a method for the load to call. `params` is JSON or @FILE; each call replaces any {LOW..HIGH} in the
  /// JSON with a random number. Throws `command_error` if the method does not exist, is a streaming method,
  /// or does not accept `params`.
  void add_method(const std::string& method, const std::string& params);
  /// Calls each unary `readOnly` method in the cluster once with empty parameters, and adds the method to the
  /// load if that call succeeds. Skips virtual actor services, because a call would activate an actor.
  void add_read_only_methods();

  /// Starts calling the added methods round-robin, at a total of `per_second` calls per second (1 to
  /// 1,000,000). Returns null if no method was added. The returned load must not outlive this object.
  std::unique_ptr<load::generator> start(double per_second);

 private:
  struct prepared_call {
    const reflection::method_view* method;
    traffic::params_template params;
  };
  static prepared_call prepare_call(const reflection::method_view& method, const std::string& params);
  result<troupe::call<capnp::AnyPointer>> make_call(prepared_call& prepared, std::uint64_t number);

  connection& cluster_;
  caller_options caller_;
  std::vector<prepared_call> calls_;
  std::mutex params_mutex_;  // guards `calls_` in `make_call`, which several load threads may call at once
};

}  // namespace troupe::command
