#include "node/config/toml.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/did_you_mean.hpp"
#include "node/config/registry.hpp"
#include "node/config/toml_parser.hpp"

namespace troupe {

namespace {

constexpr const char* service_table_error =
    "each service needs its own table, such as [service.\"shop.Cart\"] with policy = \"NAME\" and weights = "
    "{ load = 0.5 }";

std::optional<std::string> list_to_string(const toml::node& value, const std::string& name) {
  const auto* list = value.as_array();
  if (list == nullptr) return std::nullopt;
  std::string joined;
  for (const auto& entry : *list) {
    const auto* text = entry.as_string();
    if (text == nullptr) return std::nullopt;
    joined.append(joined.empty() ? "" : ",")
        .append(name == "allow" ? annotate_with_location(*text) : text->get());
  }
  return joined;
}

/// Converts `value` to the string form that `option::set` parses, and stores it in `out`.
std::optional<toml_error> read_value(const toml::node& value, const std::string& name, option_kind kind,
                                     std::string& out) {
  const auto text = kind == option_kind::string_list ? list_to_string(value, name) : scalar_to_string(value);
  if (kind == option_kind::string_list && !text)
    return toml_error{value.source(),
                      name + " must be a list of strings, as in " + name + " = [\"...\", \"...\"]"};
  if (!text || (kind == option_kind::string && value.is_floating_point()))
    return toml_error{value.source(), "expected a string, an integer, true or false"};
  out = *text;
  return std::nullopt;
}

/// Calls `visit` with the dotted name and the value of every leaf under `table`. `prefix` is prepended to the
/// names. Stops at the first error.
template <class Visit>
std::optional<toml_error> visit_values(const toml::table& table, const std::string& prefix, Visit& visit) {
  for (const auto& [key, value] : table) {
    const auto name = prefix + std::string(key.str());
    const auto* subtable = value.as_table();
    if (auto problem = subtable != nullptr ? visit_values(*subtable, name + ".", visit) : visit(name, value))
      return problem;
  }
  return std::nullopt;
}

std::optional<toml_error> read_service(const toml::table& table, const std::string& service,
                                       std::vector<toml_setting>& settings) {
  const auto* weights = table.get("weights");
  if (weights != nullptr && !weights->is_table())
    return toml_error{weights->source(),
                      "'weights' must be a table of numbers, as in weights = { load = 0.5 }"};
  const auto visit = [&](const std::string& name, const toml::node& value) -> std::optional<toml_error> {
    // The load-balancing weights are validated together, so an error points to the whole table.
    const auto location = name.starts_with("weights.") ? weights->source() : value.source();
    toml_setting setting{service, name, {}, location};
    if (auto problem = read_value(value, name, option_kind::integer, setting.value)) return problem;
    settings.push_back(std::move(setting));
    return std::nullopt;
  };
  return visit_values(table, "", visit);
}

}  // namespace

std::optional<std::string> scalar_to_string(const toml::node& value) {
  if (const auto* text = value.as_string()) return text->get();
  if (const auto* number = value.as_integer()) return std::to_string(number->get());
  if (const auto* flag = value.as_boolean()) return std::string(flag->get() ? "true" : "false");
  const auto* number = value.as_floating_point();
  if (number == nullptr) return std::nullopt;
  std::array<char, 32> digits{};
  return std::string(digits.data(),
                     std::to_chars(digits.data(), digits.data() + digits.size(), number->get()).ptr);
}

std::string location_prefix(const std::string& path, const toml::source_region& region) {
  return path + ", line " + std::to_string(region.begin.line) + ", column " +
         std::to_string(region.begin.column) + ": ";
}

std::string describe_syntax_error(const toml::parse_error& parse_error) {
  // toml++ writes "Error while parsing SCOPE: DETAIL". DETAIL is dropped, because it can quote secrets from
  // the file.
  const auto description = parse_error.description();
  if (description == toml_nesting_message) return toml_nesting_message;
  if (description.find("cannot redefine") != std::string_view::npos)
    return "this key or table is already defined";
  return std::string(description.substr(0, description.find(':'))) +
         ": this is not valid TOML; check that strings are quoted and brackets are closed";
}

std::string annotate_with_location(const toml::value<std::string>& rule) {
  const auto& source = rule.source();
  // Omit the location if the path contains a comma, because the list of rules is later split at commas.
  if (!source.path || source.path->find(',') != std::string::npos || rule->find(" # ") != std::string::npos)
    return rule.get();
  return rule.get() + " # " + *source.path + ":" + std::to_string(source.begin.line);
}

std::vector<std::string> option_table_names() {
  std::vector<std::string> names;
  for (const auto& registered : option_registry()) {
    std::string name(registered.section().substr(0, registered.section().find('.')));
    if (std::find(names.begin(), names.end(), name) == names.end()) names.push_back(std::move(name));
  }
  return names;
}

std::optional<toml_error> read_option_tables(const toml::table& root, const std::vector<std::string>& tables,
                                             std::vector<toml_setting>& settings) {
  const auto visit = [&](const std::string& name, const toml::node& value) -> std::optional<toml_error> {
    const auto* registered = find_option(name);
    if (registered == nullptr)
      return toml_error{value.source(), unknown_option_message(name, spelling::file)};
    toml_setting setting{{}, registered->name, {}, value.source()};
    if (auto problem = read_value(value, registered->name, registered->spec->kind, setting.value))
      return problem;
    settings.push_back(std::move(setting));
    return std::nullopt;
  };
  for (const auto& table : tables) {
    const auto* found = root.get(table);
    if (found == nullptr) continue;
    if (!found->is_table())
      return toml_error{found->source(), "'" + table + "' must be a table; write [" + table + "]"};
    const auto prefix = table == "node" || table == "options" ? std::string() : table + ".";
    if (auto problem = visit_values(*found->as_table(), prefix, visit)) return problem;
  }
  return std::nullopt;
}

std::optional<toml_error> read_service_tables(const toml::node& tables, std::vector<toml_setting>& settings) {
  const auto* services = tables.as_table();
  if (services == nullptr) return toml_error{tables.source(), service_table_error};
  for (const auto& [name, value] : *services) {
    const auto* table = value.as_table();
    if (table == nullptr || name.str().empty()) return toml_error{value.source(), service_table_error};
    if (auto problem = read_service(*table, std::string(name.str()), settings)) return problem;
  }
  return std::nullopt;
}

std::optional<toml_error> read_program_table(const toml::node& table, const program_options* program_opts,
                                             std::vector<toml_setting>& settings) {
  if (!table.is_table()) return toml_error{table.source(), "'program' must be a table; write [program]"};
  for (const auto& [key, value] : *table.as_table()) {
    const auto* entry = program_opts != nullptr ? program_opts->find(key.str()) : nullptr;
    if (program_opts != nullptr && entry == nullptr)
      return toml_error{value.source(), unknown_option_message(key.str(), spelling::file, program_opts)};
    toml_setting setting{{}, normalize_option_name(key.str()), {}, value.source()};
    const auto kind_of_value = value.is_array() ? option_kind::string_list : option_kind::number;
    if (auto problem = read_value(value, setting.name, entry != nullptr ? entry->spec.kind : kind_of_value,
                                  setting.value))
      return problem;
    settings.push_back(std::move(setting));
  }
  return std::nullopt;
}

}  // namespace troupe
