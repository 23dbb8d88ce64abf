#include "node/config/options_file.hpp"

#include <algorithm>
#include <filesystem>

#include <toml++/toml.h>

#include "base/did_you_mean.hpp"
#include "base/redaction.hpp"
#include "node/config/toml.hpp"
#include "node/config/toml_parser.hpp"

namespace troupe {

namespace {

/// Returns an error for the first top-level key that does not name a known table.
std::optional<toml_error> find_unknown_table(const toml::table& file) {
  auto tables = option_table_names();
  tables.insert(tables.end(), {"service", "program"});
  for (const auto& [key, value] : file) {
    if (std::find(tables.begin(), tables.end(), key.str()) != tables.end()) continue;
    const std::string name(key.str());
    if (find_option(name) != nullptr && !value.is_table())
      return toml_error{key.source(), "option '" + name + "' is outside of any table; move it under [node]"};
    if (name == "hosting")
      return toml_error{
          key.source(),
          "'hosting' options are set per service; move them under [service.\"NAME\"], with keys "
          "such as hosting.max_in_flight"};
    std::string names;
    for (const auto& table_name : tables) names.append(names.empty() ? "" : ", ").append(table_name);
    return toml_error{key.source(), "unknown table [" + name + "]; valid tables are " + names +
                                        did_you_mean(name, {tables.begin(), tables.end()})};
  }
  return std::nullopt;
}

std::optional<toml_error> read_tables(const toml::table& file, const program_options* program_opts,
                                      std::vector<toml_setting>& node_settings,
                                      std::vector<toml_setting>& program_settings) {
  if (auto problem = find_unknown_table(file)) return problem;
  if (auto problem = read_option_tables(file, option_table_names(), node_settings)) return problem;
  if (const auto* services = file.get("service"))
    if (auto problem = read_service_tables(*services, node_settings)) return problem;
  if (const auto* program = file.get("program"); program != nullptr && program_opts != nullptr)
    return read_program_table(*program, program_opts, program_settings);
  return std::nullopt;
}

std::vector<option_assignment> to_assignments(const std::string& path,
                                              const std::vector<toml_setting>& settings) {
  std::vector<option_assignment> assignments;
  for (const auto& setting : settings)
    assignments.push_back({setting.name, setting.value, location_prefix(path, setting.location), setting.name,
                           setting.service});
  return assignments;
}

}  // namespace

result<options_file> parse_options_file(const std::string& path, const program_options* program_opts) {
  if (std::error_code ignored; !std::filesystem::exists(path, ignored))
    return error{code::not_found, "configuration file " + redact(path) + " does not exist"};
  toml::table file;
  try {
    file = parse_toml_file(path);
  } catch (const toml::parse_error& parse_error) {
    return error{code::invalid_argument,
                 location_prefix(path, parse_error.source()) + describe_syntax_error(parse_error)};
  }
  if (file.empty())
    return error{code::invalid_argument,
                 path + " is empty; add a table such as [node] or [service.\"NAME\"]"};
  std::vector<toml_setting> node_settings;
  std::vector<toml_setting> program_settings;
  if (const auto problem = read_tables(file, program_opts, node_settings, program_settings))
    return error{code::invalid_argument, location_prefix(path, problem->location) + problem->message};
  return options_file{to_assignments(path, node_settings), to_assignments(path, program_settings)};
}

result<void> read_options_file(const std::string& path, node_options& options) {
  auto file = parse_options_file(path, nullptr);
  if (!file) return file.error();
  return apply_assignments(std::move(file->node_assignments), options);
}

}  // namespace troupe
