#include "scenario_reader.hpp"

#include <filesystem>

#include "node/config/toml_parser.hpp"

namespace troupe {

void error_collector::record_lines(const toml::table& table, const std::string& path) {
  for (const auto& [key, value] : table) {
    // Keys inside `[[cell]]` and `[grid]` override top-level keys, so record them under the top-level name.
    const bool is_override = path.empty() && (key == "cell" || key == "grid");
    const auto nested_path = is_override ? std::string() : path + std::string(key.str());
    if (!is_override) lines[nested_path].insert(key.source().begin.line);
    if (const auto* inner = value.as_table()) record_lines(*inner, is_override ? "" : nested_path + ".");
    if (const auto* list = value.as_array())
      for (const auto& element : *list)
        if (const auto* inner = element.as_table())
          record_lines(*inner, is_override ? "" : nested_path + ".");
  }
}

void error_collector::add(const std::string& path, const std::string& message) {
  if (first_error) return;
  std::string location;
  if (const auto found = lines.find(path); found != lines.end())
    for (const auto line : found->second)
      location += (location.empty() ? ", line " : " or ") + std::to_string(line);
  first_error = error{code::invalid_argument, file + location + ": " + message};
}

namespace {

using cell_reader = std::function<void(section&, const cell_info&)>;

void merge_tables(toml::table& target, const toml::table& overrides) {
  for (const auto& [key, value] : overrides) {
    auto* existing = target.get(key);
    if (existing != nullptr && existing->is_table() && value.is_table())
      merge_tables(*existing->as_table(), *value.as_table());
    else
      value.visit([&, name = key.str()](const auto& concrete) { target.insert_or_assign(name, concrete); });
  }
}

struct grid_axis {
  std::vector<std::string> path;
  const toml::array* values;
};

void find_axes(const toml::table& grid, const std::vector<std::string>& path, std::vector<grid_axis>& axes,
               error_collector& errors) {
  for (const auto& [key, value] : grid) {
    auto nested_path = path;
    nested_path.emplace_back(key.str());
    if (value.is_table())
      find_axes(*value.as_table(), nested_path, axes, errors);
    else if (value.is_array() && !value.as_array()->empty())
      axes.push_back({nested_path, value.as_array()});
    else
      errors.add("", "invalid grid." + nested_path.back() + ": expected a non-empty list of values");
  }
}

std::string toml_text(const toml::node& value) {
  if (const auto text = value.value_exact<std::string>()) return *text;
  std::ostringstream out;
  if (const auto* list = value.as_array()) {
    for (std::size_t k = 0; k < list->size(); ++k) out << (k > 0 ? "/" : "") << toml_text((*list)[k]);
    return out.str();
  }
  out << value.value<double>().value_or(0);
  return out.str();
}

double coordinate(const toml::node& value) {
  if (const auto text = value.value_exact<std::string>()) {
    const auto time = parse_duration(*text);
    return time ? to_seconds(*time) : 0;
  }
  return value.value<double>().value_or(0);
}

void set_at(toml::table& root, const std::vector<std::string>& path, const toml::node& value) {
  auto* table = &root;
  for (std::size_t k = 0; k + 1 < path.size(); ++k) {
    if (table->get(path[k]) == nullptr) table->insert(path[k], toml::table{});
    table = table->get(path[k])->as_table();
    if (table == nullptr) return;
  }
  value.visit([&](const auto& concrete) { table->insert_or_assign(path.back(), concrete); });
}

/// Expands a parameter sweep: calls `read_cell` with a copy of `base` for each combination of the values in
/// `axes`. The last axis varies fastest.
void expand_grid(const toml::table& base, const std::vector<grid_axis>& axes, const std::string& name,
                 error_collector& errors, const cell_reader& read_cell) {
  std::size_t combinations = 1;
  for (const auto& dimension : axes) combinations *= dimension.values->size();
  for (std::size_t k = 0; k < combinations; ++k) {
    toml::table root = base;
    std::string cell = name;
    double x = 0;
    std::size_t stride = combinations, index = k;
    for (const auto& dimension : axes) {
      stride /= dimension.values->size();
      const auto& value = (*dimension.values)[index / stride];
      index %= stride;
      set_at(root, dimension.path, value);
      cell += (cell.empty() ? "" : ", ") + dimension.path.back() + " " + toml_text(value);
      x = coordinate(value);
    }
    section reader(&root, "", errors);
    read_cell(reader, {std::filesystem::path(errors.file).stem().string(), cell, x});
  }
}

result<void> read_root(toml::table root, const std::string& name, const cell_reader& read_cell) {
  error_collector errors{name, {}, {}};
  errors.record_lines(root, "");
  std::vector<grid_axis> axes;
  toml::table grid;
  toml::array cells;
  if (const auto* found = root.get("grid"); found != nullptr && found->is_table()) grid = *found->as_table();
  if (const auto* found = root.get("cell"); found != nullptr && found->is_array()) cells = *found->as_array();
  root.erase("grid");
  root.erase("cell");
  find_axes(grid, {}, axes, errors);
  if (cells.empty()) cells.push_back(toml::table{});
  for (const auto& element : cells) {
    if (!element.is_table()) {
      errors.add("", "invalid 'cell': expected an array of tables, written as [[cell]]");
      break;
    }
    toml::table overrides = *element.as_table();
    const auto cell = overrides["name"].value_or(std::string());
    overrides.erase("name");
    toml::table base = root;
    merge_tables(base, overrides);
    expand_grid(base, axes, cell, errors, read_cell);
  }
  if (errors.first_error) return *errors.first_error;
  return {};
}

}  // namespace

result<void> read_cells(std::string_view text, const std::string& name, const cell_reader& read_cell) {
  try {
    return read_root(parse_toml(text), name, read_cell);
  } catch (const toml::parse_error& failure) {
    return error{code::invalid_argument, name + ", line " + std::to_string(failure.source().begin.line) +
                                             ": " + std::string(failure.description())};
  }
}

}  // namespace troupe
