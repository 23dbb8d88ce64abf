#include "router/calls/service_options.hpp"

#include <array>

#include "base/did_you_mean.hpp"
#include "base/strings.hpp"

namespace troupe::router {

namespace {

constexpr std::array service_option_table = {
    option_of<&service_options::policy>(
        "policy", one_of(balancing::policy_names),
        "Load-balancing policy for this service. Overrides the policy that its interface declares."),
    option_of<&service_options::aperture>("aperture", at_least(0).with_unit("replicas"),
                                          "Number of this service's replicas that this node connects to and "
                                          "balances over. 0 means all replicas."),
};

error invalid_option(std::string message) { return {code::invalid_argument, std::move(message)}; }

error unknown_term_error(std::string_view term) {
  std::string names;
  for (const auto& spec : balancing::weight_list().options)
    names.append(names.empty() ? "" : ", ").append(spec.name);
  return invalid_option("\"" + std::string(term) + "\" is not a score term. The valid terms are: " + names +
                        ".");
}

const option* find_term(std::string_view term) {
  for (const auto& spec : balancing::weight_list().options)
    if (spec.name == term) return &spec;
  return nullptr;
}

error unknown_option_error(std::string_view name) {
  auto names = settable_option_names();
  names.emplace_back("weights");
  return invalid_option(
      "unknown service option '" + std::string(name) +
      "'; expected 'policy', 'weights', 'aperture', or an option in the 'balancing' or 'retry' section" +
      did_you_mean(name, {names.begin(), names.end()}));
}

/// Applies `setting` to `object` if it names an option in `list`, and stores the success or error in
/// `status`. Returns false if `list` has no such option.
template <class Struct>
bool try_apply(const option_list<Struct>& list, std::type_identity_t<Struct>& object,
               const option_setting& setting, result<void>& status) {
  const auto* spec = list.find(setting.name);
  if (spec == nullptr) return false;
  status = spec->set(&object, setting.value, setting.name);
  return true;
}

bool try_apply(balancing::options& target, const option_setting& setting, result<void>& status) {
  return try_apply(balancing::balancing_option_list(), target, setting, status) ||
         try_apply(balancing::weight_list(), target.weight, setting, status) ||
         try_apply(balancing::outlier_detection_option_list(), target.outlier_detection, setting, status);
}

bool try_apply(retry::options& target, const option_setting& setting, result<void>& status) {
  return try_apply(retry::retry_option_list(), target, setting, status);
}

/// Applies `changes` to `target`. The caller must validate the combined result.
template <class Options>
result<Options> with_changes(Options target, const std::vector<option_setting>& changes) {
  for (const auto& setting : changes)
    if (result<void> status; try_apply(target, setting, status) && !status) return status.error();
  return target;
}

}  // namespace

option_list<service_options> service_option_list() { return {"service", service_option_table}; }

std::vector<std::string> settable_option_names() {
  std::vector<std::string> names;
  for (const auto& spec : service_option_table) names.emplace_back(spec.name);
  for (const auto& spec : balancing::weight_list().options) names.emplace_back(spec.name);
  const auto append = [&names](const auto& list) {
    for (const auto& spec : list.options) names.push_back(list.full_name(spec));
  };
  append(balancing::weight_list());
  append(balancing::outlier_detection_option_list());
  append(balancing::balancing_option_list());
  append(retry::retry_option_list());
  return names;
}

result<balancing::options> with_overrides(const balancing::options& defaults,
                                          const service_options& overrides) {
  auto merged = with_changes(defaults, overrides.overrides);
  if (!merged) return merged;
  for (const auto& setting : overrides.weights)
    if (find_term(setting.term) == nullptr) return unknown_term_error(setting.term);
  set_weights(merged->weight, overrides.weights);
  if (const auto status = merged->validate(); !status) return status.error();
  return merged;
}

result<retry::options> with_overrides(const retry::options& defaults, const service_options& overrides) {
  auto merged = with_changes(defaults, overrides.overrides);
  if (!merged) return merged;
  if (const auto status = merged->validate(); !status) return status.error();
  return merged;
}

result<service_line> parse_service_line(std::string_view text) {
  const auto colon = text.find(':');
  if (colon == 0 || colon == std::string_view::npos)
    return invalid_option("'" + std::string(text) +
                          "' does not have the form SERVICE:KEY=VALUE,..., for example "
                          "shop.Cart:policy=consistent_hash,load=.5");
  service_line parsed;
  parsed.service = text.substr(0, colon);
  for (auto rest = text.substr(colon + 1); !rest.empty();) {
    const auto entry = strings::take_until(rest, ',');
    const auto equals = entry.find('=');
    if (equals == std::string_view::npos)
      return invalid_option("service " + parsed.service + ": '" + std::string(entry) +
                            "' does not have the form KEY=VALUE, for example policy=round_robin or load=.5");
    parsed.settings.push_back({std::string(entry.substr(0, equals)), std::string(entry.substr(equals + 1))});
  }
  return parsed;
}

void set_weights(balancing::weights& target, const std::vector<weight_setting>& weights) {
  for (const auto& setting : weights)
    if (const auto* spec = find_term(setting.term)) spec->write(&target, setting.weight);
}

}  // namespace troupe::router

namespace troupe {

result<void> service_options::set(std::string_view option_name, std::string_view value) {
  const auto name = normalize_option_name(option_name);
  if (name == "policy") {
    const auto kind = balancing::parse_policy_kind(value);
    if (!kind) return kind.error();
    policy = *kind;
    return {};
  }
  if (name == "aperture") return router::service_option_table[1].set(this, value, name);
  constexpr std::string_view weights_prefix = "weights.";
  const bool has_weights_prefix = name.starts_with(weights_prefix);
  const std::string term = has_weights_prefix ? name.substr(weights_prefix.size()) : name;
  if (const auto* spec = router::find_term(term)) {
    balancing::weights parsed;
    if (auto set_result = spec->set(&parsed, value, name); !set_result) return set_result;
    weights.push_back({term, std::get<double>(spec->read(&parsed))});
    return {};
  }
  if (has_weights_prefix) return router::unknown_term_error(term);
  balancing::options balancing;
  retry::options retries;
  option_setting setting{name, std::string(value)};
  result<void> status;
  if (!router::try_apply(balancing, setting, status) && !router::try_apply(retries, setting, status))
    return router::unknown_option_error(option_name);
  if (status) overrides.push_back(std::move(setting));
  return status;
}

}  // namespace troupe
