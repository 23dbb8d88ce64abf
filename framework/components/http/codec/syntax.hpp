// Helpers for the text of headers and request targets (RFC 9110, section 5.6).
#pragma once

#include <algorithm>
#include <string_view>

namespace troupe::http {

/// Returns true for the ASCII control characters, which include the tab.
constexpr bool is_control(char character) {
  return static_cast<unsigned char>(character) < 0x20 || character == 0x7f;
}

constexpr bool is_blank(char character) { return character == ' ' || character == '\t'; }

/// Returns true if a header value or a chunk extension may not contain `character`.
constexpr bool is_forbidden_in_value(char character) { return is_control(character) && character != '\t'; }

/// Returns `text` without leading and trailing spaces and tabs.
constexpr std::string_view trim_blanks(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

/// Returns the part of `text` before the first `separator`, or all of `text` if it has no separator. Removes
/// that part and the separator from `text`.
constexpr std::string_view take_until(std::string_view& text, char separator) {
  const auto part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

}  // namespace troupe::http
