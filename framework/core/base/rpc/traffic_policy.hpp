// A service's traffic policy: the settings that an operator changes while the cluster runs, comparable to a
// gRPC service config. They override the IDL and the nodes' options. An unset member overrides nothing.
//
// node/config/traffic_policy_file.hpp parses the policy, and traffic_policy/policy_store.hpp replicates its
// text. See framework/docs/guides/traffic-policy.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/method_traits.hpp>
#include <troupe/options/routing.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::rpc {

/// A set of status codes.
struct code_set {
  std::uint32_t bits = 0;

  constexpr code_set with(code status) const { return {bits | 1u << static_cast<unsigned>(status)}; }
  constexpr bool contains(code status) const { return with(status).bits == bits; }
  friend bool operator==(const code_set&, const code_set&) = default;
};

/// The errors of a handler after which an idempotent call is retried, unless a policy lists others.
inline constexpr code_set default_retry_codes = code_set().with(code::unavailable);

/// The settings for the calls to one method. None of them can make a non-idempotent call execute twice,
/// because only the IDL declares idempotency.
struct method_policy {
  std::optional<duration> timeout;            // positive, and at most 24 h
  std::optional<std::uint32_t> max_attempts;  // 1 to 8; see `retry_options`
  std::optional<code_set> retry_on;           // never contains `ok`
  std::optional<hedging> hedge;
  std::optional<stall_hedging> hedge_on_stall;

  /// Overrides the settings that the IDL has declared. Hedging stays off for a method that does not allow it.
  void apply_to(method_traits& traits) const {
    traits.timeout = timeout.value_or(traits.timeout);
    if (hedge_on_stall) traits.hedge_on_stall = hedge_on_stall;
    traits.hedge = hedge.value_or(traits.hedge);
    if (!validate(traits)) traits.hedge = hedging::off;
  }
  friend bool operator==(const method_policy&, const method_policy&) = default;
};

/// Makes a load metric (load_metrics.hpp) a term of the score.
struct metric_weight {
  std::string name;
  double weight = 0;  // finite and not negative
  double max = 1;     // the value at which the term reaches 1; finite and positive

  friend bool operator==(const metric_weight&, const metric_weight&) = default;
};

/// How a service's calls are divided among its replicas before load balancing.
struct traffic_shares {
  static constexpr std::size_t max_entries = 32;  // of each map
  static constexpr std::uint32_t default_weight = 100, max_weight = 100;

  /// The percentage of the calls for each version label, from 0 to 100 in steps of 0.01.
  std::map<std::string, double, std::less<>> canaries;
  /// For single replicas, by node name, the percentage of their normal traffic that they get. 0 takes a
  /// replica out of rotation.
  std::map<std::string, std::uint32_t, std::less<>> replica_weights;

  friend bool operator==(const traffic_shares&, const traffic_shares&) = default;
};

struct traffic_policy {
  std::uint64_t version = 0;

  std::optional<balancing::policy_kind> policy;
  std::vector<weight_setting> weights;  // of the built-in terms
  std::vector<metric_weight> metrics;   // at most `max_load_metrics`, with distinct names
  traffic_shares shares;
  std::optional<double> retry_budget_ratio;  // see `retry_options::budget_ratio`

  /// See `service_config`. The burst is set only together with the limit.
  std::optional<double> rate_limit;
  std::optional<std::uint32_t> rate_limit_burst;

  method_policy all_methods;
  std::map<std::string, method_policy, std::less<>> methods;  // by unqualified name, such as "get"

  /// Returns the method's own settings, with the unset ones taken from `all_methods`.
  method_policy for_method(std::string_view method) const {
    const auto found = methods.find(method);
    if (found == methods.end()) return all_methods;
    const auto either = [&](auto setting) {
      return found->second.*setting ? found->second.*setting : all_methods.*setting;
    };
    return {either(&method_policy::timeout), either(&method_policy::max_attempts),
            either(&method_policy::retry_on), either(&method_policy::hedge),
            either(&method_policy::hedge_on_stall)};
  }
};

/// The policies of all services that have one, by service name.
using traffic_policies = std::map<std::string, std::shared_ptr<const traffic_policy>, std::less<>>;

}  // namespace troupe::rpc
