#include "node/config/toml.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <filesystem>

#include "base/did_you_mean.hpp"
#include "base/redaction.hpp"
#include "base/strings.hpp"
#include "node/config/missing_component.hpp"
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

std::string location_of(const toml::node& value) {
  return location_prefix(*value.source().path, value.source());
}

option_assignment read_assignment(const std::string& name, const toml::node& value, option_kind kind) {
  const auto text = kind == option_kind::string_list ? list_to_string(value, name) : scalar_to_string(value);
  if (kind == option_kind::string_list && !text)
    throw toml_error{value.source(),
                     name + " must be a list of strings, as in " + name + " = [\"...\", \"...\"]"};
  if (!text || (kind == option_kind::string && value.is_floating_point()))
    throw toml_error{value.source(), "expected a string, an integer, true or false"};
  return {name, *text, location_of(value), name};
}

/// Calls `visit` with the dotted name and the value of every leaf under `table`. `prefix` is prepended to the
/// names.
void visit_values(const toml::table& table, const std::string& prefix, const auto& visit) {
  for (const auto& [key, value] : table) {
    const auto name = prefix + std::string(key.str());
    value.is_table() ? visit_values(*value.as_table(), name + ".", visit) : visit(name, value);
  }
}

/// Returns null if `root` has no such key.
const toml::table* find_table(const toml::table& root, const std::string& name) {
  if (const auto* found = root.get(name); found != nullptr && !found->is_table())
    throw toml_error{found->source(), name == "service"
                                          ? service_table_error
                                          : "'" + name + "' must be a table; write [" + name + "]"};
  return root[name].as_table();
}

/// Throws `toml_error` for the first top-level key that does not name a known table.
void check_table_names(const toml::table& file) {
  auto tables = option_table_names();
  tables.insert(tables.end(), {"service", "program"});
  for (const auto& [key, value] : file) {
    if (std::find(tables.begin(), tables.end(), key.str()) != tables.end()) continue;
    const std::string name(key.str());
    if (find_option(name) != nullptr && !value.is_table())
      throw toml_error{key.source(), "option '" + name + "' is outside of any table; move it under [node]"};
    if (needs_missing_gateway(name + "."))
      throw toml_error{key.source(), missing_component_message("the option gateway.listen", "gateway")};
    if (name == "hosting")
      throw toml_error{key.source(),
                       "'hosting' options are set per service; move them under [service.\"NAME\"], with keys "
                       "such as hosting.max_in_flight"};
    throw toml_error{key.source(), "unknown table [" + name + "]; valid tables are " +
                                       strings::join(tables, ", ") +
                                       did_you_mean(name, {tables.begin(), tables.end()})};
  }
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

std::vector<option_assignment> read_option_tables(const toml::table& root,
                                                  const std::vector<std::string>& tables) {
  std::vector<option_assignment> assignments;
  const auto visit = [&](const std::string& name, const toml::node& value) {
    const auto* registered = find_option(name);
    if (registered == nullptr) throw toml_error{value.source(), unknown_option_message(name, spelling::file)};
    assignments.push_back(read_assignment(registered->name, value, registered->spec->kind));
  };
  for (const auto& name : tables)
    if (const auto* table = find_table(root, name))
      visit_values(*table, name == "node" || name == "options" ? "" : name + ".", visit);
  return assignments;
}

std::vector<option_assignment> read_service_tables(const toml::table& root) {
  const auto* services = find_table(root, "service");
  if (services == nullptr) return {};
  std::vector<option_assignment> assignments;
  for (const auto& [key, table] : *services) {
    const auto service = key.str();
    if (!table.is_table() || service.empty()) throw toml_error{table.source(), service_table_error};
    const auto* weights = table.as_table()->get("weights");
    if (weights != nullptr && !weights->is_table())
      throw toml_error{weights->source(),
                       "'weights' must be a table of numbers, as in weights = { load = 0.5 }"};
    visit_values(*table.as_table(), "", [&](const std::string& name, const toml::node& value) {
      auto& added = assignments.emplace_back(read_assignment(name, value, option_kind::integer));
      added.service = service;
      // The load-balancing weights are validated together, so an error points to the whole table.
      if (weights != nullptr && name.starts_with("weights.")) added.location = location_of(*weights);
    });
  }
  return assignments;
}

std::vector<option_assignment> read_program_table(const toml::table& root,
                                                  const program_options* program_opts) {
  const auto* table = find_table(root, "program");
  if (table == nullptr) return {};
  std::vector<option_assignment> assignments;
  for (const auto& [key, value] : *table) {
    const auto* entry = program_opts != nullptr ? program_opts->find(key.str()) : nullptr;
    if (program_opts != nullptr && entry == nullptr)
      throw toml_error{value.source(), unknown_option_message(key.str(), spelling::file, program_opts)};
    const auto kind_of_value = value.is_array() ? option_kind::string_list : option_kind::number;
    assignments.push_back(read_assignment(normalize_option_name(key.str()), value,
                                          entry != nullptr ? entry->spec.kind : kind_of_value));
  }
  return assignments;
}

result<options_file> parse_options_file(const std::string& path, const program_options* program_opts) {
  if (std::error_code ignored; !std::filesystem::exists(path, ignored))
    return error{code::not_found, "configuration file " + redact(path) + " does not exist"};
  try {
    auto root = parse_toml_file(path);
    if (root.empty())
      return {code::invalid_argument, path + " is empty; add a table such as [node] or [service.\"NAME\"]"};
    for (auto* const parent : {&root, root["node"].as_table()})
      if (parent != nullptr &&
          is_unused_gateway_setting("gateway.listen", (*parent)["gateway"]["listen"].value_or(std::string())))
        parent->erase("gateway");
    check_table_names(root);
    options_file file{read_option_tables(root, option_table_names())};
    std::ranges::move(read_service_tables(root), std::back_inserter(file.node_assignments));
    if (program_opts != nullptr) file.program_assignments = read_program_table(root, program_opts);
    return file;
  } catch (const toml::parse_error& failure) {
    return {code::invalid_argument, location_prefix(path, failure.source()) + describe_syntax_error(failure)};
  } catch (const toml_error& failure) {
    return {code::invalid_argument, location_prefix(path, failure.location) + failure.message};
  }
}

result<void> read_options_file(const std::string& path, node_options& options) {
  auto file = parse_options_file(path, nullptr);
  if (!file) return file.error();
  return apply_assignments(std::move(file->node_assignments), options);
}

}  // namespace troupe
