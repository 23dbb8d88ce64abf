// Registry of all simulated policies by name. The order here is the column order in reports: simple policies,
// policies that learn from responses, policies that probe, and oracles.
#include <algorithm>
#include <charconv>
#include <functional>

#include "balancing/policy_kind.hpp"
#include "dynamic_score.hpp"
#include "oracle.hpp"
#include "peak_ewma.hpp"
#include "prequal.hpp"
#include "simple_policies.hpp"

namespace troupe::simulator {

namespace {

using policy_factory = std::function<std::unique_ptr<policy>(const policy_context&, std::uint64_t)>;

struct named_policy {
  std::string name;
  policy_factory make;
};

policy_factory prequal_factory(const prequal_options& options) {
  return [options](const policy_context& context, std::uint64_t seed) {
    return make_prequal(context, seed, options);
  };
}

constexpr prequal_options hcl_ejecting{.failure_handling = prequal_options::failures::eject};

// Returns the Prequal options that prequal-rs uses in its own tests (crates/prequal-core/src/config.rs,
// prequal-testbed/src/main.rs). The pool of probe results also receives the load report of each ordinary
// response, and entries are evicted at a third of the rate at which they enter.
constexpr prequal_options with_reports(double probes, prequal_options::failures failure_handling) {
  return {.probes_per_request = probes,
          .removals_per_request = (probes + 1) / 3,
          .hot_quantile = .6,
          .response_reports = prequal_options::reports::pooled,
          .failure_handling = failure_handling};
}
constexpr auto hcl_half = with_reports(.5, prequal_options::failures::ignored);
constexpr auto hcl_piggyback = with_reports(0, prequal_options::failures::ignored);
constexpr auto prequal_rs = with_reports(.5, prequal_options::failures::eject);

constexpr prequal_options linear(double rif_weight) {
  return {.ranking = prequal_options::rule::linear, .rif_weight = rif_weight};
}

// Ranks servers by measured latency alone, ignoring their requests in flight. This is the latency-only
// extreme of figure 9 in the Prequal paper.
constexpr prequal_options latency_only{.ranking = prequal_options::rule::linear,
                                       .latency = prequal_options::estimate::measured,
                                       .rif_weight = 0};

const std::vector<named_policy>& all_policies() {
  static const std::vector<named_policy> policies{
      {"random", make_random},
      {"round_robin", make_round_robin},
      {"least_loaded", make_least_loaded},
      {"p2c_least", make_p2c_least},
      {"p2c_peak_ewma", make_p2c_peak_ewma},
      {"p2c_peak_ewma_penalised", make_p2c_peak_ewma_penalised},
      {"kratos", make_kratos},
      {"brpc_p2c", make_brpc_p2c},
      {"brpc_p2c4", make_brpc_p2c4},
      {"yarp_p2c", make_yarp_p2c},
      {"hcl", prequal_factory({})},
      {"hcl_q.6", prequal_factory({.hot_quantile = .6})},  // the default of the Rust crate prequal-core
      {"hcl_half", prequal_factory(hcl_half)},
      {"hcl_piggyback", prequal_factory(hcl_piggyback)},
      {"hcl_ejecting", prequal_factory(hcl_ejecting)},
      {"prequal_rs", prequal_factory(prequal_rs)},
      {"linear_mix", prequal_factory(linear(.5))},
      {"rif_only", prequal_factory(linear(1))},
      {"latency_only", prequal_factory(latency_only)},
      {"dynamic_score", make_dynamic_score},
      {"rif_oracle", make_rif_oracle},
      {"oracle", make_oracle},
  };
  return policies;
}

// Names with this prefix, such as "troupe:by_load", select one of Troupe's built-in policies.
constexpr std::string_view troupe_prefix = "troupe:";

// Parses the quantile from a policy name such as "hcl_q.99", which selects Prequal's hot-cold rule with that
// `hot_quantile`. Returns nullopt for any other name.
std::optional<double> parse_hcl_quantile(std::string_view name) {
  constexpr std::string_view prefix = "hcl_q";
  if (!name.starts_with(prefix)) return std::nullopt;
  double quantile = 0;
  const auto digits = name.substr(prefix.size());
  const auto [end, parse_error] = std::from_chars(digits.data(), digits.data() + digits.size(), quantile);
  if (parse_error != std::errc{} || end != digits.data() + digits.size()) return std::nullopt;
  return quantile >= 0 && quantile <= 1 ? std::optional(quantile) : std::nullopt;
}

}  // namespace

std::vector<std::string> policy_names() {
  std::vector<std::string> names;
  for (const auto& entry : all_policies()) names.push_back(entry.name);
  return names;
}

result<std::unique_ptr<policy>> make_policy(std::string_view name, const policy_context& context,
                                            std::uint64_t seed) {
  for (const auto& entry : all_policies())
    if (entry.name == name) return entry.make(context, seed);
  if (name.starts_with(troupe_prefix)) {
    const auto kind = balancing::parse_policy_kind(name.substr(troupe_prefix.size()));
    if (!kind) return kind.error();
    return make_troupe_policy(context, seed, *kind);
  }
  if (const auto quantile = parse_hcl_quantile(name))
    return make_prequal(context, seed, {.hot_quantile = *quantile});
  std::string valid_names;
  for (const auto& entry : all_policies()) valid_names += (valid_names.empty() ? "" : ", ") + entry.name;
  return {code::invalid_argument,
          "unknown policy '" + std::string(name) + "'; use one of " + valid_names +
              ", hcl_q.99 for HCL (Prequal's hot-cold rule) with a given quantile, or " +
              std::string(troupe_prefix) + "NAME for one of Troupe's built-in policies"};
}

}  // namespace troupe::simulator
