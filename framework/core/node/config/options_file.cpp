#include "node/config/options_file.hpp"

#include <algorithm>
#include <filesystem>

#include <toml++/toml.h>

#include "base/did_you_mean.hpp"
#include "base/redaction.hpp"
#include "base/strings.hpp"
#include "node/config/toml.hpp"
#include "node/config/toml_parser.hpp"

namespace troupe {

namespace {

/// Throws `toml_error` for the first top-level key that does not name a known table.
void check_table_names(const toml::table& file) {
  auto tables = option_table_names();
  tables.insert(tables.end(), {"service", "program"});
  for (const auto& [key, value] : file) {
    if (std::find(tables.begin(), tables.end(), key.str()) != tables.end()) continue;
    const std::string name(key.str());
    if (find_option(name) != nullptr && !value.is_table())
      throw toml_error{key.source(), "option '" + name + "' is outside of any table; move it under [node]"};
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

result<options_file> parse_options_file(const std::string& path, const program_options* program_opts) {
  if (std::error_code ignored; !std::filesystem::exists(path, ignored))
    return error{code::not_found, "configuration file " + redact(path) + " does not exist"};
  try {
    const auto root = parse_toml_file(path);
    if (root.empty())
      return {code::invalid_argument, path + " is empty; add a table such as [node] or [service.\"NAME\"]"};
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
