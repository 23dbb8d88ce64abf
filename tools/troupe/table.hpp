// Formats text tables for the command-line tool and the simulator.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

enum class align : bool { left, right };

/// Returns the number of UTF-8 characters in `text`, excluding ANSI color escape sequences.
inline std::size_t display_width(std::string_view text) {
  std::size_t width = 0;
  bool in_escape = false;
  for (const char byte : text) {
    if (in_escape || byte == '\x1b')
      in_escape = byte != 'm';
    else if ((byte & 0xc0) != 0x80)
      ++width;
  }
  return width;
}

/// Formats `rows` as a table, with two spaces between columns. Rows may differ in length. Columns without an
/// entry in `alignments` are aligned right.
inline std::string format_table(const std::vector<std::vector<std::string>>& rows,
                                const std::vector<align>& alignments, std::string_view indent = {}) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], display_width(row[i]));
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      const std::string padding(widths[i] - display_width(row[i]), ' ');
      text += i == 0 ? indent : "  ";
      if (i >= alignments.size() || alignments[i] == align::right)
        text += padding + row[i];
      else
        text += i + 1 == widths.size() ? row[i] : row[i] + padding;
    }
    text += '\n';
  }
  return text;
}

}  // namespace troupe
