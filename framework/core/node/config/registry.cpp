#include "node/config/registry.hpp"

#include <algorithm>
#include <iterator>

#include "base/did_you_mean.hpp"
#include "base/strings.hpp"
#include "membership/gossip_options.hpp"
#include "node/config/missing_component.hpp"

namespace troupe {

namespace {

std::vector<registered_option> build_registry() {
  std::vector<registered_option> registry;
  for (const auto& spec : node_option_list().options)
    registry.push_back({std::string(spec.name), &spec, [](node_options& o) -> void* { return &o; }});
  register_options(registry, membership::membership_option_list(), [](node_options& o) -> void* {
    if (!o.membership) o.membership = effective_membership_options(o);
    return &*o.membership;
  });
  register_options(registry, membership::discovery_option_list(),
                   [](node_options& o) -> void* { return &o.discovery; });
  register_options(registry, router::routing_option_list(),
                   [](node_options& o) -> void* { return &o.routing; });
  register_options(registry, retry::retry_option_list(),
                   [](node_options& o) -> void* { return &o.routing.retry; });
  register_options(registry, balancing::balancing_option_list(),
                   [](node_options& o) -> void* { return &o.routing.balancing; });
  register_options(registry, balancing::weight_list(),
                   [](node_options& o) -> void* { return &o.routing.balancing.weight; });
  register_options(registry, balancing::outlier_detection_option_list(),
                   [](node_options& o) -> void* { return &o.routing.balancing.outlier_detection; });
  register_options(registry, server::server_option_list(),
                   [](node_options& o) -> void* { return &o.server; });
  register_options(registry, connection_option_list(),
                   [](node_options& o) -> void* { return &o.connections; });
  register_options(registry, keepalive_option_list(), [](node_options& o) -> void* { return &o.keepalive; });
  register_options(registry, tracing_option_list(), [](node_options& o) -> void* { return &o.tracing; });
  if (gateway_component_options != nullptr)
    std::ranges::move(gateway_component_options().options, std::back_inserter(registry));
  return registry;
}

std::vector<std::string> service_option_names() {
  auto names = router::settable_option_names();
  for (const auto& spec : server::hosting_option_list().options)
    names.push_back(server::hosting_option_list().full_name(spec));
  return names;
}

/// Combinations of options are checked later, by `node_options::validate`.
result<void> set_service_option(const option_assignment& assignment, node_options& options) {
  const auto name = normalize_option_name(assignment.name);
  if (const auto* spec = server::hosting_option_list().find(name)) {
    service_config scratch;
    if (auto status = spec->set(&scratch, assignment.value, name); !status) return status;
    options.hosting[assignment.service].push_back({name, assignment.value});
    return {};
  }
  auto names = service_option_names();
  if (name.starts_with("weights.") || std::ranges::count(names, name) > 0)
    return options.routing.services[assignment.service].set(assignment.name, assignment.value);
  names.emplace_back("weights");
  return {code::invalid_argument,
          "unknown per-service option '" + assignment.name +
              "'; valid options are 'policy', 'weights', 'aperture', balancing.*, retry.* and hosting.*" +
              did_you_mean(name, {names.begin(), names.end()})};
}

result<void> apply_assignment(const option_assignment& assignment, node_options& options) {
  if (!assignment.service.empty()) return set_service_option(assignment, options);
  const auto* registered = find_option(assignment.name);
  TROUPE_INVARIANT(registered != nullptr);
  auto* const owner = registered->owner_in(options);
  const auto existing_rules =
      is_rule_option(registered->name) ? registered->spec->format_value(owner) : std::string();
  return registered->spec->set(
      owner, existing_rules.empty() ? assignment.value : existing_rules + "," + assignment.value,
      assignment.display_name);
}

int application_order(const option_assignment& assignment) {
  if (!assignment.service.empty()) return 2;
  return assignment.name.find('.') == std::string::npos ? 0 : 1;
}

}  // namespace

std::string_view registered_option::section() const {
  const auto dot = name.rfind('.');
  return dot == std::string::npos ? std::string_view("node") : std::string_view(name).substr(0, dot);
}

const std::vector<registered_option>& option_registry() {
  static const auto registry = build_registry();
  return registry;
}

const registered_option* find_option(std::string_view raw_name) {
  const auto name = normalize_option_name(raw_name);
  for (const auto& registered : option_registry())
    if (registered.name == name) return &registered;
  return nullptr;
}

bool needs_missing_gateway(std::string_view name) {
  return gateway_component_options == nullptr && name.starts_with("gateway.");
}

bool is_unused_gateway_setting(std::string_view name, std::string_view value) {
  return needs_missing_gateway(name) && (name != "gateway.listen" || value.empty());
}

bool is_rule_option(std::string_view name) {
  return name == "allow" || name == "allow_override" || name == "roles" || name == "impersonate" ||
         name == "served_by";
}

result<void> apply_assignments(std::vector<option_assignment> assignments, node_options& options) {
  std::ranges::stable_sort(assignments, {}, application_order);
  for (const auto& assignment : assignments)
    if (const auto status = apply_assignment(assignment, options); !status)
      return error{status.error().code, assignment.location + status.error().message};
  return {};
}

std::string format_option_name(std::string_view name, spelling style) {
  std::string text(name);
  if (style == spelling::file) return text;
  std::replace(text.begin(), text.end(), '_', '-');
  return "--" + text;
}

std::string unknown_option_message(std::string_view raw_name, spelling style,
                                   const program_options* program_opts) {
  const auto name = normalize_option_name(raw_name);
  if (needs_missing_gateway(name))
    return missing_component_message("the option " + format_option_name(raw_name, style), "gateway");
  const auto message = "unknown option '" + format_option_name(raw_name, style) + "'";
  std::vector<std::string_view> names = {"config", "service", "help"};
  if (style == spelling::file) names.clear();
  if (program_opts != nullptr)
    for (const auto& entry : program_opts->entries()) names.push_back(entry.spec.name);
  for (const auto& registered : option_registry()) names.push_back(registered.name);
  if (const auto suggestion = nearest_dotted_name(name, names); !suggestion.empty())
    return message + "; did you mean '" + format_option_name(suggestion, style) + "'?";
  if (std::ranges::count(service_option_names(), name) > 0)
    return message +
           " for a node; it is a per-service option, so set it under [service.\"NAME\"] in a file, or with "
           "--service NAME:" +
           name + "=...";
  const auto dot = name.rfind('.');
  const auto section_name = dot == std::string::npos ? std::string("node") : name.substr(0, dot);
  std::vector<std::string_view> valid_names;
  for (const auto& registered : option_registry())
    if (registered.section() == section_name) valid_names.push_back(registered.spec->name);
  return valid_names.empty() || style == spelling::command_line
             ? message
             : message + "; valid options are " + strings::join(valid_names, ", ");
}

program_options& program_options::add_positional(std::string_view value_name,
                                                 std::vector<std::string>& target, std::string_view help) {
  positional_ = {value_name, help, &target};
  return *this;
}

const program_options::entry* program_options::find(std::string_view raw_name) const {
  const auto name = normalize_option_name(raw_name);
  for (const auto& candidate : entries_)
    if (candidate.spec.name == name) return &candidate;
  return nullptr;
}

result<void> program_options::check() const {
  for (const auto& declared : entries_) {
    const auto name = declared.spec.name;
    const bool is_reserved = name == "config" || name == "service" || name == "help" || name == "help_all";
    if (is_reserved || find_option(name) != nullptr || find(name) != &declared)
      return {code::already_exists, "the program cannot declare the option '" + std::string(name) +
                                        "': the name is reserved or already in use"};
  }
  return {};
}

program_options& program_options::add(const option& spec, void* target, presence requirement) {
  entries_.push_back({spec, target, requirement});
  return *this;
}

}  // namespace troupe
