#include "node/config/traffic_policy_file.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <fstream>
#include <optional>
#include <span>
#include <utility>

#include <toml++/toml.h>

#include "base/admin_services.hpp"
#include "base/did_you_mean.hpp"
#include "base/json_writer.hpp"
#include "base/name_validation.hpp"
#include "base/option_list.hpp"
#include "base/redaction.hpp"
#include "base/rpc/load_metrics.hpp"
#include "base/strings.hpp"
#include "node/config/toml.hpp"
#include "node/config/toml_parser.hpp"
#include "router/calls/service_options.hpp"
#include "server/options.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe {

namespace {

// --- The keys ------------------------------------------------------------------------------------------

/// Twice the size of all policies of a full store, which leaves space for comments.
constexpr std::size_t max_policy_file_bytes = 2 * max_policy_services * max_policy_text_bytes;
constexpr std::size_t max_method_name_bytes = 128;
constexpr int last_code = static_cast<int>(code::unauthenticated);

template <class Switch>
constexpr std::array on_or_off = {option_choice{"true", Switch::on}, option_choice{"false", Switch::off}};

// These tables have the keys whose values are scalars, in canonical order.
constexpr std::array service_keys = {
    internal_option<&rpc::traffic_policy::policy>("policy", one_of(balancing::policy_names)),
    internal_option<&rpc::traffic_policy::rate_limit>("rate_limit", server::rate_limit_bounds),
    internal_option<&rpc::traffic_policy::rate_limit_burst>("rate_limit_burst", server::burst_bounds),
    internal_option<&rpc::traffic_policy::retry_budget_ratio>("retry_budget_ratio", between(0, 1)),
};
constexpr std::array method_keys = {
    internal_option<&rpc::method_policy::timeout>("timeout", above(0s).up_to(to_bound(24h))),
    internal_option<&rpc::method_policy::max_attempts>("max_attempts",
                                                       between(1, retry::options::max_attempts_limit)),
    internal_option<&rpc::method_policy::hedge>("hedge", one_of(on_or_off<rpc::hedging>)),
    internal_option<&rpc::method_policy::hedge_on_stall>("hedge_on_stall",
                                                         one_of(on_or_off<rpc::stall_hedging>)),
};
constexpr std::array metric_keys = {
    internal_option<&rpc::metric_weight::weight>("weight", at_least(0)),
    internal_option<&rpc::metric_weight::max>("max", above(0).up_to(1e14)),
};
constexpr option percent_value = standalone_option<double>("canary", between(0, 100), {});
constexpr option replica_weight_value =
    standalone_option<std::uint32_t>("replicas", between(0, rpc::traffic_shares::max_weight), {});

using key_list = std::vector<std::string_view>;

key_list key_names(std::span<const option> keys, key_list further_keys = {}) {
  for (const auto& key : keys) further_keys.push_back(key.name);
  return further_keys;
}

const option* find_key(std::span<const option> keys, std::string_view name) {
  const auto found = std::ranges::find(keys, name, &option::name);
  return found == keys.end() ? nullptr : &*found;
}

/// Returns true if the value of `key` is written in quotes.
bool is_quoted(const option& key) {
  return key.kind == option_kind::time ||
         (key.kind == option_kind::choice && key.bounds.choices.front().name != "true");
}

// --- Formatting ----------------------------------------------------------------------------------------

std::string format_key(const std::string& name) {
  const bool is_bare = is_valid_name(name, name.size()) && name.find('.') == std::string::npos;
  return is_bare ? name : json_string(name);
}

std::string format_header(const std::string& service) { return "[service." + json_string(service) + "]\n"; }

std::string format_decimal(double number) {
  return standalone_option<double>({}, any_value(), {}).format_value(&number);
}

/// Unlike `format_duration`, this function does not round.
std::string format_exact_duration(duration value) {
  constexpr std::array<std::pair<duration, const char*>, 5> units{
      {{1h, "h"}, {1min, "m"}, {1s, "s"}, {1ms, "ms"}, {1us, "us"}}};
  for (const auto& [unit, name] : units)
    if (value % unit == duration::zero()) return std::to_string(value / unit) + name;
  return std::to_string(value.count()) + "ns";
}

std::string format_scalars(std::span<const option> keys, const void* object, const std::string& prefix) {
  std::string lines;
  for (const auto& key : keys) {
    const auto value = key.read(object);
    const auto* const number = std::get_if<double>(&value);
    if (number == nullptr) continue;
    const auto text = key.kind == option_kind::time ? format_exact_duration(duration(std::llround(*number)))
                                                    : key.format_value(object);
    lines += prefix + std::string(key.name) + " = " + (is_quoted(key) ? json_string(text) : text) + "\n";
  }
  return lines;
}

std::string format_method(const rpc::method_policy& method, const std::string& prefix) {
  auto lines = format_scalars(method_keys, &method, prefix);
  if (!method.retry_on) return lines;
  std::string names;
  for (const auto& name : code_names_of(*method.retry_on))
    names += (names.empty() ? "" : ", ") + json_string(name);
  return lines + prefix + "retry_on = [" + names + "]\n";
}

// --- Parsing -------------------------------------------------------------------------------------------

/// Parses one text. After an error, it continues with the next key, but reports only the first error.
class policy_parser {
 public:
  policy_parser(std::string source, unknown_keys mode) : source_(std::move(source)), mode_(mode) {}

  result<std::vector<policy_table>> parse(std::string_view text) {
    toml::table root;
    try {
      root = parse_toml(text);
    } catch (const toml::parse_error& parse_error) {
      return error{code::invalid_argument, locate(parse_error.source()) + describe_syntax_error(parse_error)};
    }
    std::vector<policy_table> tables;
    for (const auto& [key, value] : root) {
      if (key.str() != "service")
        reject_key({std::string(key.str()), {}, value}, {"service"});
      else
        for (const auto& service : entries_of({"service", {}, value}, max_policy_services))
          tables.push_back(read_service({service.name, {}, service.value}));
    }
    if (failure_) return *failure_;
    return tables;
  }

 private:
  struct entry {
    std::string name;  // the last part of the key
    std::string path;  // the key, relative to the service's table
    const toml::node& value;
  };

  std::string locate(const toml::source_region& region) const {
    return source_.empty() ? "" : location_prefix(source_, region);
  }

  void fail(const entry& culprit, const std::string& message) {
    if (!failure_) failure_ = error{code::invalid_argument, locate(culprit.value.source()) + message};
  }

  void reject_key(const entry& unknown, const key_list& valid_keys) {
    if (mode_ == unknown_keys::ignored) return;
    auto advice = did_you_mean(unknown.name, valid_keys);
    if (advice.empty() && unknown.value.is_table())
      advice = "; put a name that contains dots in quotes, as in [service.\"shop.Cart\"]";
    fail(unknown,
         "unknown key '" + unknown.name + "'; valid keys are " + strings::join(valid_keys, ", ") + advice);
  }

  /// Returns the entries of a table, sorted by name, and records their locations.
  std::vector<entry> entries_of(const entry& parent, std::size_t max_entries = SIZE_MAX) {
    std::vector<entry> entries;
    const auto* const table = parent.value.as_table();
    if (table == nullptr) {
      fail(parent,
           "'" + parent.name + "' must be a table, as in " + format_key(parent.name) + " = { KEY = VALUE }");
      return entries;
    }
    if (table->size() > max_entries)
      fail(parent, "'" + parent.name + "' has " + std::to_string(table->size()) +
                       " entries, but the limit is " + std::to_string(max_entries));
    for (const auto& [key, value] : *table) {
      const std::string name(key.str());
      entries.push_back({name, parent.path.empty() ? name : parent.path + "." + name, value});
      locations_[entries.back().path] = locate(value.source());
    }
    return entries;
  }

  void check_name(const entry& named, const std::string& kind, std::size_t max_bytes) {
    if (!is_valid_name(named.name, max_bytes))
      fail(named, "invalid " + kind + " '" + named.name + "'; use 1 to " + std::to_string(max_bytes) +
                      " characters from " + std::string(name_characters));
  }

  void read_scalar(const entry& setting, const option& key, void* object) {
    const auto text = scalar_to_string(setting.value);
    if (!text)
      return fail(setting, setting.path + " must be a single value: " + key.describe_bounds() +
                               (setting.value.is_table() ? "; put a name that contains dots in quotes" : ""));
    if (const auto status = key.set(object, *text, setting.path); !status)
      return fail(setting, status.error().message);
    if (setting.value.is_string() && !is_quoted(key))
      fail(setting, setting.path + " is a string; remove the quotes around its value");
  }

  /// Reads `setting` into `object` if it is one of `keys`, and otherwise returns false.
  bool try_read_scalar(const entry& setting, std::span<const option> keys, void* object) {
    const auto* const key = find_key(keys, setting.name);
    if (key != nullptr) read_scalar(setting, *key, object);
    return key != nullptr;
  }

  policy_table read_service(const entry& service) {
    check_name(service, "service name", max_service_name_bytes);
    if (is_admin_service(service.name))
      fail(service,
           service.name + " cannot have a traffic policy, because operators need it to repair the cluster");
    locations_ = {{"", locate(service.value.source())}};
    rpc::traffic_policy policy;
    for (const auto& setting : entries_of(service)) read_setting(setting, policy);
    check_total_weight(service, policy);
    auto text = format_traffic_policy(service.name, policy);
    if (text.size() > max_policy_text_bytes)
      fail(service, "the policy of " + service.name + " has " + std::to_string(text.size()) +
                        " bytes, but the limit is " + std::to_string(max_policy_text_bytes) +
                        "; set common values once for all methods");
    return {service.name, std::move(policy), std::move(text), locations_};
  }

  void read_setting(const entry& setting, rpc::traffic_policy& policy) {
    if (setting.name == "weights") return read_weights(setting, policy.weights);
    if (setting.name == "metrics") return read_metrics(setting, policy.metrics);
    if (setting.name == "canary") return read_canaries(setting, policy.shares);
    if (setting.name == "replicas") return read_replicas(setting, policy.shares);
    if (setting.name == "method") return read_methods(setting, policy);
    // The keys are read in sorted order, so `rate_limit` comes before its burst.
    if (setting.name == "rate_limit_burst" && !policy.rate_limit)
      return fail(setting, "rate_limit_burst requires rate_limit; set both, or neither");
    if (try_read_scalar(setting, service_keys, &policy) ||
        try_read_method_setting(setting, policy.all_methods))
      return;
    const key_list other_keys = {"weights", "metrics", "canary", "replicas", "method", "retry_on"};
    reject_key(setting, key_names(method_keys, key_names(service_keys, other_keys)));
  }

  void read_weights(const entry& table, std::vector<weight_setting>& weights) {
    const auto terms = balancing::weight_list().options;
    for (const auto& term : entries_of(table))
      if (balancing::weights parsed; try_read_scalar(term, terms, &parsed))
        weights.push_back({term.name, std::get<double>(find_key(terms, term.name)->read(&parsed))});
      else
        reject_key(term, key_names(terms));
  }

  void read_metrics(const entry& table, std::vector<rpc::metric_weight>& metrics) {
    for (const auto& metric : entries_of(table, rpc::max_load_metrics)) {
      if (const auto status = rpc::check_load_metric_name(metric.name); !status)
        fail(metric, status.error().message);
      rpc::metric_weight parsed{.name = metric.name};
      if (metric.value.is_table())
        for (const auto& setting : entries_of(metric))
          if (!try_read_scalar(setting, metric_keys, &parsed)) reject_key(setting, key_names(metric_keys));
      if (!locations_.contains(metric.path + ".weight"))
        fail(metric, metric.path + " needs a weight, as in " + metric.path + " = { weight = 0.5 }");
      metrics.push_back(std::move(parsed));
    }
  }

  void check_total_weight(const entry& service, const rpc::traffic_policy& policy) {
    double total = 0;
    const balancing::weights defaults;
    for (const auto& term : balancing::weight_list().options) {
      const auto own = std::ranges::find(policy.weights, term.name, &weight_setting::term);
      total += own != policy.weights.end() ? own->weight : std::get<double>(term.read(&defaults));
    }
    for (const auto& metric : policy.metrics) total += metric.weight;
    if (total < balancing::ejected_weight) return;
    const auto* const weights = service.value.as_table()->get(policy.weights.empty() ? "metrics" : "weights");
    fail({{}, {}, *weights}, "the weights of the score, including metrics and default weights, add up to " +
                                 format_decimal(total) +
                                 "; their sum must be below 16, which is the penalty for being ejected");
  }

  void read_canaries(const entry& table, rpc::traffic_shares& shares) {
    double total_hundredths = 0;
    for (const auto& canary : entries_of(table, rpc::traffic_shares::max_entries)) {
      check_name(canary, "version label", max_version_bytes);
      double percent = 0;
      read_scalar(canary, percent_value, &percent);
      const double hundredths = std::round(percent * 100);
      if (std::abs(percent * 100 - hundredths) > 1e-6)
        fail(canary, canary.path + " is " + format_decimal(percent) + "; use a multiple of 0.01");
      total_hundredths += hundredths;
      if (total_hundredths > 100 * 100)
        fail(canary, "the canary percentages add up to " + format_decimal(total_hundredths / 100) +
                         "; their sum must be at most 100");
      shares.canaries[canary.name] = hundredths / 100;
    }
  }

  void read_replicas(const entry& table, rpc::traffic_shares& shares) {
    for (const auto& replica : entries_of(table, rpc::traffic_shares::max_entries)) {
      check_name(replica, "node name", max_node_name_bytes);
      read_scalar(replica, replica_weight_value, &shares.replica_weights[replica.name]);
    }
  }

  void read_methods(const entry& table, rpc::traffic_policy& policy) {
    for (const auto& method : entries_of(table)) {
      check_name(method, "method name", max_method_name_bytes);
      rpc::method_policy parsed;
      for (const auto& setting : entries_of(method))
        if (!try_read_method_setting(setting, parsed))
          reject_key(setting, key_names(method_keys, {"retry_on"}));
      if (parsed != rpc::method_policy{}) policy.methods[method.name] = parsed;
    }
  }

  bool try_read_method_setting(const entry& setting, rpc::method_policy& method) {
    if (setting.name == "retry_on")
      method.retry_on = read_codes(setting);
    else if (!try_read_scalar(setting, method_keys, &method))
      return false;
    if (method.hedge == rpc::hedging::on && method.hedge_on_stall == rpc::stall_hedging::off)
      fail(
          setting,
          "hedge = true conflicts with hedge_on_stall = false, which forbids a second attempt; remove one of "
          "them");
    return true;
  }

  rpc::code_set read_codes(const entry& setting) {
    rpc::code_set codes;
    const auto* const list = setting.value.as_array();
    if (list == nullptr || !(list->empty() || list->is_homogeneous<std::string>())) {
      fail(setting, setting.path + " must be a list of status codes, such as [\"UNAVAILABLE\", \"ABORTED\"]");
      return codes;
    }
    const auto names = code_names_of({.bits = ~0u});
    for (const auto& element : *list) {
      const auto& name = element.as_string()->get();
      if (const auto found = std::ranges::find(names, name); found != names.end())
        codes = codes.with(static_cast<code>(found - names.begin() + 1));
      else
        fail({{}, {}, element}, "'" + name + "' in " + setting.path +
                                    " is not an error code; use gRPC's names, such as UNAVAILABLE" +
                                    did_you_mean(name, {names.begin(), names.end()}));
    }
    return codes;
  }

  const std::string source_;
  const unknown_keys mode_;
  std::map<std::string, std::string> locations_;  // of the service that is being read
  std::optional<error> failure_;
};

}  // namespace

std::string policy_table::location_of(const std::string& key) const {
  auto found = locations.find(key);
  if (found == locations.end()) found = locations.find("");
  return found == locations.end() ? "" : found->second;
}

result<std::vector<policy_table>> parse_traffic_policies(std::string_view text, const std::string& source) {
  return policy_parser(source, unknown_keys::rejected).parse(text);
}

result<std::vector<policy_table>> read_traffic_policy_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (std::array<char, 4096> block{}; file && text.size() <= max_policy_file_bytes;) {
    file.read(block.data(), block.size());
    text.append(block.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (!file.is_open() || file.bad())
    return error{code::invalid_argument,
                 "cannot read the traffic policy file " + redact(path) + "; check its path and permissions"};
  if (text.size() > max_policy_file_bytes)
    return error{code::invalid_argument, path + " is larger than 32 MiB; remove comments or services"};
  return parse_traffic_policies(text, path);
}

result<policy_table> parse_service_policy(const std::string& service, std::string_view text,
                                          const std::string& source, unknown_keys mode) {
  if (text.size() > max_policy_text_bytes)
    return error{code::invalid_argument, "the policy of " + service + " has " + std::to_string(text.size()) +
                                             " bytes, but the limit is " +
                                             std::to_string(max_policy_text_bytes)};
  auto tables = policy_parser(source, mode).parse(text);
  // An empty table has the same meaning as none, and its header gets the name of the service checked.
  if (tables && tables->empty()) tables = policy_parser({}, mode).parse(format_header(service));
  if (!tables) return tables.error();
  for (const auto& table : *tables)
    if (table.service != service)
      return error{code::invalid_argument, table.location_of("") + "the policy of " + service +
                                               " must not contain a table for " + table.service};
  return std::move(tables->front());
}

std::string format_traffic_policy(const std::string& service, const rpc::traffic_policy& policy) {
  auto lines = format_scalars(service_keys, &policy, "");
  for (const auto& [term, weight] : policy.weights)
    lines += "weights." + format_key(term) + " = " + format_decimal(weight) + "\n";
  for (const auto& metric : policy.metrics)
    lines += "metrics." + format_key(metric.name) + " = { weight = " + format_decimal(metric.weight) +
             (metric.max == 1 ? "" : ", max = " + format_decimal(metric.max)) + " }\n";
  for (const auto& [label, percent] : policy.shares.canaries)
    lines += "canary." + format_key(label) + " = " + format_decimal(percent) + "\n";
  for (const auto& [node_name, weight] : policy.shares.replica_weights)
    lines += "replicas." + format_key(node_name) + " = " + std::to_string(weight) + "\n";
  lines += format_method(policy.all_methods, "");
  for (const auto& [name, method] : policy.methods)
    lines += format_method(method, "method." + format_key(name) + ".");
  return lines.empty() ? "" : format_header(service) + lines;
}

std::string format_policy_table(const std::string& service, std::string_view text) {
  auto table = format_header(service);
  for (const auto& setting : policy_settings_of(text)) table += setting + "\n";
  return table;
}

std::vector<std::string> policy_settings_of(std::string_view text) {
  (void)strings::take_until(text, '\n');
  return strings::split(text, "\n");
}

std::map<std::string, std::string> find_ineffective_keys(const rpc::traffic_policy& policy,
                                                         const interface_descriptor& interface) {
  std::map<std::string, std::string> messages;
  const auto add_if = [&](bool is_set, const std::string& key, const std::string& reason) {
    if (is_set) messages.emplace(key, "'" + key + "' has no effect, because " + reason);
  };
  const auto add_repetition = [&](const auto& method, const std::string& prefix, const std::string& reason) {
    add_if(method.hedge == rpc::hedging::on, prefix + "hedge", reason);
    add_if(method.hedge_on_stall == rpc::stall_hedging::on, prefix + "hedge_on_stall", reason);
    add_if(method.retry_on && method.retry_on->bits != 0, prefix + "retry_on", reason);
  };
  const std::string owner = "a call to a virtual actor always goes to its owner; remove the key";
  const bool is_virtual = interface.policy == rpc::owner_policy;
  add_if(is_virtual && !policy.shares.canaries.empty(), "canary", owner + ", and lower hosting.weight");
  add_if(is_virtual && !policy.shares.replica_weights.empty(), "replicas", owner);
  add_if(is_virtual && policy.policy, "policy", owner);
  if (is_virtual) add_repetition(policy.all_methods, "", owner);

  // The policy in the IDL does not count, because a caller's options can override it.
  constexpr auto scored = balancing::policy_kind::dynamic_score;
  const bool is_unscored = is_virtual || policy.policy.value_or(scored) != scored;
  const auto unscored = is_virtual ? owner : "the policy does not use the score; choose dynamic_score";
  add_if(is_unscored && !policy.weights.empty(), "weights", unscored);
  add_if(is_unscored && !policy.metrics.empty(), "metrics", unscored);

  std::vector<std::string_view> names;
  for (const auto& method : interface.methods) names.push_back(method.name);
  for (const auto& [name, settings] : policy.methods) {
    const auto key = "method." + name;
    const auto method = std::ranges::find(interface.methods, name, &method_descriptor::name);
    add_if(method == interface.methods.end(), key,
           "the service has no such method" + did_you_mean(name, names));
    if (method == interface.methods.end()) continue;
    auto traits = method->traits;
    if (is_virtual) add_repetition(settings, key + ".", owner);
    if (traits.idempotency == rpc::idempotency::none)
      add_repetition(settings, key + ".",
                     "the method is not idempotent; declare $Troupe.idempotency if it is");
    policy.for_method(name).apply_to(traits);
    add_if(settings.hedge == rpc::hedging::on && traits.hedge == rpc::hedging::off, key + ".hedge",
           traits.is_long_poll ? "the method is a long poll; remove the key"
                               : "hedge_on_stall is false; enable it too");
  }
  return messages;
}

std::vector<std::string> code_names_of(rpc::code_set codes) {
  std::vector<std::string> names;
  for (int number = 1; number <= last_code; ++number)
    if (const auto status = static_cast<code>(number); codes.contains(status))
      names.push_back(to_string(status));
  return names;
}

}  // namespace troupe
