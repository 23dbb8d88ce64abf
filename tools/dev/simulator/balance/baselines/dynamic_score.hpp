// Adapter that runs Troupe's production load balancer (replica statistics, scoring and outlier detection) as
// a simulator policy.
//
// Like every other policy, it only picks servers. Troupe's retries and hedging are simulated by
// `routing_client`.
#pragma once

#include "../../option_names.hpp"
#include "../policy.hpp"
#include "balancing/policy_kind.hpp"
#include "router/calls/options.hpp"

namespace troupe::simulator {

/// Creates Troupe's default policy, using the load-balancing options in `policy_context::settings`. REQUIRES:
/// `make_router_options` accepts those settings.
std::unique_ptr<policy> make_dynamic_score(const policy_context& context, std::uint64_t seed);

/// Like `make_dynamic_score`, but creates the built-in policy given by `kind`.
std::unique_ptr<policy> make_troupe_policy(const policy_context& context, std::uint64_t seed,
                                           balancing::policy_kind kind);

/// Parses an override of a balancing, retry or routing option and adds it to `overrides`. Balancing options
/// affect all of Troupe's policies. The others affect only the policy "troupe", which runs the complete
/// router. Returns `invalid_argument` if the name is unknown or the value is out of range.
result<void> read_setting(std::string_view name, std::string_view value, settings& overrides);
/// Returns the default router options with `overrides` applied. Fails with `invalid_argument` if a name is
/// unknown, a value is out of range, or the options are inconsistent.
result<router::options> make_router_options(const settings& overrides);

}  // namespace troupe::simulator
