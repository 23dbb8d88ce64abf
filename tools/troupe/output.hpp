// Output formatting for the CLI: aligned tables for people and JSON for scripts. Color is used only if stdout
// is a terminal and NO_COLOR is not set.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "base/escape.hpp"
#include "command.hpp"
#include "table.hpp"

namespace troupe::command {

enum class color : std::uint8_t { plain, green, yellow, red, dim };

/// A table cell. Text passed as a `std::string` may come from another node, so terminal control characters in
/// it are escaped. Text passed as a `const char*` is assumed to be a literal and is not escaped.
struct cell {
  std::string text;
  command::color text_color = color::plain;

  cell(const std::string& value, command::color value_color = color::plain)
      : text(escape_control_characters(value)), text_color(value_color) {}
  cell(const char* value) : text(value) {}
};

struct column {
  std::string title;
  troupe::align align = troupe::align::left;
};

/// Returns the cell's text in its color, padded with spaces to `width` characters.
std::string pad_cell(const cell& value, std::size_t width);

class table {
 public:
  explicit table(std::vector<column> columns) : columns_(std::move(columns)) {}
  /// REQUIRES: `row` has one cell per column.
  void add_row(std::vector<cell> row);
  /// Prints the table to stdout. The header is printed even if there are no rows.
  void print() const;

 private:
  std::vector<column> columns_;
  std::vector<std::vector<cell>> rows_;
};

enum class layout : bool { pretty, one_line };
/// Serializes `value`. Invalid UTF-8, which log lines may contain, is replaced with U+FFFD.
std::string format_json(const nlohmann::ordered_json& value, layout style);
void print_json(const nlohmann::ordered_json& value);
void print_line(const std::string& text);
/// Prints a line to stderr, after "troupe: warning: ".
void print_warning(const std::string& text);
/// Prints `value` if the output format is JSON, and `line` otherwise.
void print_outcome(const common_options& common, const std::string& line,
                   const nlohmann::ordered_json& value);

/// A progress indicator on stderr. On a terminal, each update overwrites the previous one. Otherwise only the
/// last update is printed.
class progress_line {
 public:
  void show(const std::string& text);
  void finish();
  ~progress_line() { finish(); }

 private:
  std::string last_text_;
};

/// Formats microseconds as a duration such as "1.2 ms". Returns "-" for 0.
std::string format_micros(std::uint64_t micros);
/// Formats `number` with `digits` decimal places.
std::string format_fixed(double number, int digits);
/// Formats the local time `ago_micros` microseconds ago, such as "12:00:00.000".
std::string format_clock_time(std::uint64_t ago_micros);
color state_color(const std::string& state);
std::string join_strings(const std::vector<std::string>& parts, const std::string& separator = ", ");
/// Returns the suffix for an error about an unknown name, such as "; available: cart, payment; did you mean
/// 'cart'?". Returns an empty string if `names` is empty.
std::string format_alternatives(const std::string& mistyped, const std::vector<std::string>& names);

}  // namespace troupe::command
