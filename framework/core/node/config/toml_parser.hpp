// The TOML parser for all of Troupe's files: toml++, with a limit on nesting. toml++ recurses once for each
// part of a dotted key, so a long key would overflow the stack. Do not call `toml::parse` directly.
//
// The functions are inline, so that a tool can use them without linking the node's configuration.
#pragma once

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

#include <toml++/toml.h>

namespace troupe {

/// The limit on the parts of a key, and on the depth of brackets and braces.
inline constexpr int max_toml_nesting = 16;
inline constexpr const char* toml_nesting_message =
    "a key has more than 16 parts, or a value is nested more than 16 levels deep; remove some levels";

/// Returns the position of the last character of the TOML string that opens at `start`, or a position past
/// the text if the string is not closed.
inline std::size_t find_toml_string_end(std::string_view text, std::size_t start) {
  const char quote = text[start];
  const std::string delimiter(text.substr(start, 3) == std::string(3, quote) ? 3 : 1, quote);
  auto end = start + delimiter.size();
  while (end < text.size() && !text.substr(end).starts_with(delimiter))
    end += quote == '"' && text[end] == '\\' ? 2 : 1;
  // The content of a multi-line string can end with quotes.
  return delimiter.size() == 1 ? end : std::min(text.find_first_not_of(quote, end), text.size()) - 1;
}

/// Parses `text`, and records `path` as the source of its values. Throws `toml::parse_error` if the text is
/// invalid or exceeds `max_toml_nesting`.
inline toml::table parse_toml(std::string_view text, std::string_view path = {}) {
  int dots = 0, depth = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char character = text[i];
    if (character == '"' || character == '\'') i = find_toml_string_end(text, i);
    if (character == '#') i = std::min(text.find('\n', i), text.size()) - 1;
    if (character == '\n' || character == '=' || character == ',') dots = 0;
    if (character == '.') ++dots;
    if (character == '[' || character == '{') ++depth;
    if (character == ']' || character == '}') --depth;
    if (dots < max_toml_nesting && depth <= max_toml_nesting) continue;
    const auto line = static_cast<toml::source_index>(std::ranges::count(text.substr(0, i), '\n') + 1);
    throw toml::parse_error(toml_nesting_message, toml::source_position{line, 1});
  }
  return toml::parse(text, path);
}

/// Like `parse_toml`, for a file. Also throws `toml::parse_error` if the file cannot be read.
inline toml::table parse_toml_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  file.peek();  // fails for a directory
  if (!file) throw toml::parse_error("File could not be opened for reading", toml::source_position{});
  std::ostringstream text;
  text << file.rdbuf();
  return parse_toml(text.str(), path);
}

}  // namespace troupe
