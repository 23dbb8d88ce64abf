// Runs the application's `troupe::authenticator` on the node, and brings its result to the gateway.
#pragma once

#include <troupe/authenticator.hpp>

#include "actors/budget.hpp"
#include "gateway/node_interface.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Thread-safe. Its tasks may run on any `executor`. The application's authenticator always runs on the
/// node's one task runner.
class custom_authenticator {
 public:
  /// The arguments must outlive this object.
  custom_authenticator(const options& config, const node_interface& node)
      : config_(config), node_(node), log_fault_(node.make_throttled_log()) {}

  /// Returns the authenticator's result, in which a user is valid. If the authenticator throws, hangs or
  /// returns an invalid user, logs the cause and returns an error that does not reveal it.
  /// Holds `admitted` until the authenticator has finished, even if the task is destroyed earlier.
  /// REQUIRES: `config.authenticator` is not null.
  task<result<authentication>> authenticate(authentication_request request, runtime::permit admitted);

 private:
  const options& config_;
  const node_interface& node_;
  const http::log_function log_fault_;
};

}  // namespace troupe::gateway
