// Per-service overrides of the routing options: the load-balancing policy, the number of replicas to connect
// to (`aperture`), the score weights, and any option in the `balancing` and `retry` sections.
//
// Settings come from four sources. In order of decreasing precedence, these are the traffic policy, the
// node's per-service options (which the cluster file sets), the interface's IDL annotations, and defaults
// such as `routing_options::policy`.
#pragma once

#include <cstdint>
#include <optional>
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

/// A service's name and its overrides.
struct named_service_options {
  std::string service;
  service_options options;
};
/// Parses a line such as "shop.Cart:policy=consistent_hash,aperture=64,load=.5". Returns `invalid_argument`
/// if the syntax, a name or a value is invalid.
result<named_service_options> parse_service_options(std::string_view text);
/// Formats the options in the syntax that `parse_service_options` accepts.
std::string format_service_options(const named_service_options& named);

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

/// Returns `defaults` with the given score weights applied. Returns `invalid_argument` if a term is unknown,
/// or if the result fails `balancing::options::validate`.
result<balancing::options> with_weights(const balancing::options& defaults,
                                        const std::vector<weight_setting>& weights);

}  // namespace troupe::router
