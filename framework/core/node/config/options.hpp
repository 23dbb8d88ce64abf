// The parameters that a node passes to its modules. They combine `node_options` with each module's `tuning`.
#pragma once

#include <troupe/options/node_options.hpp>

#include "base/option_list.hpp"
#include "membership/swim/options.hpp"
#include "net/connection_limits.hpp"
#include "node/config/gateway_options.hpp"
#include "router/calls/options.hpp"
#include "server/options.hpp"

namespace troupe {

struct detail::node_tuning {
  router::tuning routing;
  server::tuning server;
  server::service_tuning hosting;  // applies to all services of the node
  net::watermarks connections;
  gateway::tuning gateway;
};

/// Returns `options.tuning`, or the defaults if it is null.
const detail::node_tuning& tuning_of(const node_options& options);
/// Gives `options` its own copy of its tuning, for a test to change: `tune(options).server.idle_timeout =
/// 1s`.
detail::node_tuning& tune(node_options& options);

membership::options effective_membership_options(const node_options& options);
net::connection_limits effective_connection_limits(const node_options& options);

/// Returns `invalid_argument` if an option is out of bounds or malformed.
result<void> validate_tracing_options(const tracing_options& options);

/// Returns the top-level options, which belong to no section.
option_list<node_options> node_option_list();
option_list<connection_options> connection_option_list();
option_list<keepalive_options> keepalive_option_list();
option_list<tracing_options> tracing_option_list();

}  // namespace troupe
