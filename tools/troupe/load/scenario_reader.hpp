// A validating TOML reader for scenario files. Each error names the file, the line, the key and the allowed
// values. Only the parsers should include this header.
//
// A file expands to one or more cells, where a cell is one combination of parameters to simulate. The
// top-level keys are shared by all cells. Each `[[cell]]` table overrides some of them, and a `[grid]` table
// multiplies the cells by every combination of the values that it lists.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <toml++/toml.h>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/did_you_mean.hpp"

namespace troupe {

/// Keeps the first error found in a file, and adds the file name and line numbers to it.
///
/// Scenario variants are built by copying and merging tables, and a copied TOML value loses its source
/// position. The line numbers of all keys are therefore recorded first. If a key occurs several times, the
/// error lists all of its lines.
struct error_collector {
  std::string file;
  std::map<std::string, std::set<toml::source_index>> lines;
  std::optional<error> first_error;

  void record_lines(const toml::table& table, const std::string& path);
  void add(const std::string& path, const std::string& message);
};

template <class E>
struct enum_entry {
  const char* name;
  E value;
};

/// Reads typed values from one TOML table. Each `read_*` function leaves its output unchanged if the key is
/// absent, and reports an invalid value to the error collector. Call `check_unknown_keys` after the last
/// read.
class section {
 public:
  section(const toml::table* table, std::string path, error_collector& errors)
      : table_(table), path_(std::move(path)), errors_(errors) {}

  bool has(const char* key) const { return table_ != nullptr && table_->contains(key); }
  const toml::node* find_node(const char* key) {
    known_keys_.emplace_back(key);
    return table_ == nullptr ? nullptr : table_->get(key);
  }
  section subtable(const char* key) {
    const auto* found = find_node(key);
    if (found != nullptr && !found->is_table())
      report_invalid(key, "expected a table, written as [" + path_ + key + "]");
    return {found == nullptr ? nullptr : found->as_table(), path_ + key + ".", errors_};
  }

  void read_number(const char* key, double& output, double low, double high) {
    const auto* found = find_node(key);
    if (found == nullptr) return;
    const auto value = found->value<double>();
    if (!value || !(*value >= low && *value <= high))
      return report_invalid(key, describe_range("expected a number", low, high));
    output = *value;
  }
  void read_count(const char* key, std::uint32_t& output, std::uint32_t low, std::uint32_t high) {
    const auto* found = find_node(key);
    if (found == nullptr) return;
    const auto value = found->value_exact<std::int64_t>();
    if (!value || *value < low || *value > high)
      return report_invalid(key, describe_range("expected an integer", low, high));
    output = static_cast<std::uint32_t>(*value);
  }
  /// Reads every key as an option override, flattening nested tables into dotted names. Calls `parse(name,
  /// value, output)` for each key, with the value as a string, and reports the errors that it returns.
  template <class Output, class Parse>
  void read_settings(Output& output, Parse parse) {
    if (table_ != nullptr) read_settings_in(*table_, "", output, parse);
  }
  void read_duration(const char* key, duration& output, duration low = duration{0}) {
    const auto* found = find_node(key);
    if (found == nullptr) return;
    const auto text = found->value_exact<std::string>();
    const auto value = text ? parse_duration(*text) : result<duration>(duration{-1});
    if (!value || *value < low)
      return report_invalid(key, "expected a duration such as \"40ms\", at least " + format_duration(low));
    output = *value;
  }
  void read_flag(const char* key, bool& output) {
    const auto* found = find_node(key);
    if (found == nullptr) return;
    const auto value = found->value_exact<bool>();
    if (!value) return report_invalid(key, "expected true or false");
    output = *value;
  }
  void read_string(const char* key, std::string& output) {
    const auto* found = find_node(key);
    if (found == nullptr) return;
    const auto value = found->value_exact<std::string>();
    if (!value) return report_invalid(key, "expected a quoted string");
    output = *value;
  }
  void read_numbers(const char* key, std::vector<double>& output, double low, double high) {
    for_each_element(
        key,
        [&](const toml::node& element) {
          const auto value = element.value<double>();
          if (!value || !(*value >= low && *value <= high))
            return report_invalid(key, "expected a list of " + describe_range("numbers", low, high));
          output.push_back(*value);
        },
        [&] { output.clear(); });
  }
  void read_strings(const char* key, std::vector<std::string>& output) {
    for_each_element(
        key,
        [&](const toml::node& element) {
          const auto value = element.value_exact<std::string>();
          if (!value) return report_invalid(key, "expected a list of quoted strings");
          output.push_back(*value);
        },
        [&] { output.clear(); });
  }
  template <class E, std::size_t Count>
  void read_enum(const char* key, E& output, const enum_entry<E> (&names)[Count]) {
    const auto* found = find_node(key);
    if (found == nullptr) return;
    const auto value = found->value_exact<std::string>();
    std::string valid_names;
    for (const auto& entry : names) {
      if (value && *value == entry.name) return void(output = entry.value);
      valid_names.append(valid_names.empty() ? "" : ", ").append(entry.name);
    }
    report_invalid(key, "expected one of " + valid_names);
  }
  /// Calls `callback` with a `section` for each table in the array `key`.
  template <class Callback>
  void for_each_table(const char* key, Callback callback) {
    for_each_element(
        key,
        [&](const toml::node& element) {
          if (!element.is_table())
            return report_invalid(key, "expected an array of tables, written as [[" + path_ + key + "]]");
          section inner(element.as_table(), path_ + key + ".", errors_);
          callback(inner);
          inner.check_unknown_keys();
        },
        [] {});
  }
  void report_invalid(const std::string& key, const std::string& problem) {
    errors_.add(path_ + key, "invalid " + path_ + key + ": " + problem);
  }
  void report_error(const std::string& message) {
    errors_.add(path_.empty() ? path_ : path_.substr(0, path_.size() - 1), message);
  }
  void check_unknown_keys() {
    if (table_ == nullptr) return;
    for (const auto& [key, value] : *table_) {
      if (std::find(known_keys_.begin(), known_keys_.end(), key.str()) != known_keys_.end()) continue;
      std::string names;
      for (const auto& known_key : known_keys_) names.append(names.empty() ? "" : ", ").append(known_key);
      const auto path = path_ + std::string(key.str());
      errors_.add(path, "unknown key " + path + "; valid keys are " + names +
                            did_you_mean(key.str(), {known_keys_.begin(), known_keys_.end()}));
    }
  }

 private:
  static std::string describe_range(const std::string& prefix, double low, double high) {
    std::ostringstream text;
    text << prefix << " from " << low << " to " << high;
    return text.str();
  }
  template <class Output, class Parse>
  void read_settings_in(const toml::table& table, const std::string& prefix, Output& output, Parse& parse) {
    for (const auto& [key, value] : table) {
      const auto name = prefix + std::string(key.str());
      known_keys_.emplace_back(name);
      if (const auto* nested = value.as_table()) {
        read_settings_in(*nested, name + ".", output, parse);
        continue;
      }
      if (const auto status = parse(name, value_text(value), output); !status)
        errors_.add(path_ + name, path_.substr(0, path_.size() - 1) + ": " + status.error().message);
    }
  }
  static std::string value_text(const toml::node& value) {
    if (const auto text = value.value_exact<std::string>()) return *text;
    if (const auto flag = value.value_exact<bool>()) return *flag ? "true" : "false";
    std::ostringstream digits;
    digits.precision(17);
    if (const auto number = value.value<double>()) digits << *number;
    return digits.str();
  }
  template <class Callback, class OnFound>
  void for_each_element(const char* key, Callback callback, OnFound on_found) {
    const auto* found = find_node(key);
    if (found == nullptr) return;
    const auto* array = found->as_array();
    if (array == nullptr)
      return report_invalid(key, "expected a list, written as " + std::string(key) + " = [...]");
    on_found();
    for (const auto& element : *array) callback(element);
  }

  const toml::table* table_;
  std::string path_;
  error_collector& errors_;
  std::vector<std::string> known_keys_;
};

/// Identifies one variant (cell) of a scenario, that is, one combination of parameters to simulate.
struct cell_info {
  std::string file;  // file name without directory and extension
  std::string cell;  // variant name, such as "load 0.7, workers 4"; may be empty
  double x = 0;      // x coordinate in charts: the value of the last swept parameter
};

/// Parses the scenario in `text` and calls `read_cell` for each variant (cell) that it defines. The callback
/// should finish by calling `check_unknown_keys`. `name` is used as the file name. Returns the first error as
/// `invalid_argument`.
result<void> read_cells(std::string_view text, const std::string& name,
                        const std::function<void(section& reader, const cell_info& info)>& read_cell);

/// Parses the scenario file in `text` and returns one `Scenario` for each variant that the file defines.
/// `read_cell` builds each `Scenario`, and this function then sets its `file`, `cell` and `x` members.
template <class Scenario, class ReadCell>
result<std::vector<Scenario>> read_all_cells(std::string_view text, const std::string& name,
                                             ReadCell&& read_cell) {
  std::vector<Scenario> scenarios;
  const auto status = read_cells(text, name, [&](section& reader, const cell_info& info) {
    scenarios.push_back(read_cell(reader));
    scenarios.back().file = info.file;
    scenarios.back().cell = info.cell;
    scenarios.back().x = info.x;
  });
  if (!status) return status.error();
  return scenarios;
}

}  // namespace troupe
