// Per-service overrides of the routing options: the load-balancing policy, the number of replicas to connect
// to (`aperture`), the score weights, and any option in the `balancing` and `retry` sections.
//
// Settings come from four sources. In order of decreasing precedence, these are the traffic policy, the
// node's per-service options (which the cluster file sets), the interface's IDL annotations, and defaults
// such as `routing_options::policy`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

#include "balancing/options.hpp"
#include "balancing/policy_kind.hpp"
#include "base/option_list.hpp"
#include "router/retry/options.hpp"

namespace troupe::router {

/// Returns `defaults` with `overrides` applied. Returns `invalid_argument` if an override is invalid, or if
/// the resulting options are inconsistent.
result<balancing::options> with_overrides(const balancing::options& defaults,
                                          const service_options& overrides);
result<retry::options> with_overrides(const retry::options& defaults, const service_options& overrides);

/// Returns the options `policy` and `aperture`.
option_list<service_options> service_option_list();

/// Returns all names that `service_options::set` accepts.
std::vector<std::string> settable_option_names();

/// A line such as "shop.Cart:aperture=64", split into the service name and its option names and values. The
/// options have not been validated yet.
struct service_line {
  std::string service;
  std::vector<option_setting> settings;
};
/// Splits `text` into a service name and its settings. Returns `invalid_argument` if `text` does not have the
/// form SERVICE:KEY=VALUE,...
result<service_line> parse_service_line(std::string_view text);

/// Overwrites the listed weights without validating them. Unknown terms are ignored.
void set_weights(balancing::weights& target, const std::vector<weight_setting>& weights);

}  // namespace troupe::router
