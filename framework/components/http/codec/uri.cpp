#include "http/codec/uri.hpp"

#include <algorithm>
#include <optional>

#include "base/escape.hpp"
#include "base/name_validation.hpp"
#include "base/strings.hpp"
#include "base/url.hpp"
#include "http/codec/message.hpp"

namespace troupe::http {

namespace {

constexpr std::size_t escape_bytes = 3;

/// Decodes the escape at the start of `text`, such as "%2F". Returns nullopt if it is malformed.
std::optional<char> decode_escape(std::string_view text) {
  if (text.size() < escape_bytes) return std::nullopt;
  const auto value = strings::parse_number<unsigned char>(text.substr(1, 2), 16);
  return value ? std::optional(static_cast<char>(*value)) : std::nullopt;
}

void append_escape(std::string& text, char character) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  const std::size_t value = static_cast<unsigned char>(character);
  text += {'%', digits[value / 16], digits[value % 16]};
}

bool is_unreserved(char character) { return is_name_character(character) || character == '~'; }

error malformed_escape(const std::string& part) {
  return {code::invalid_argument,
          "the " + part + " has a '%' that is not followed by two hexadecimal digits; encode it as %25"};
}

error ambiguous_path(const std::string& defect) {
  return {code::invalid_argument,
          "the path has " + defect + ", which proxies interpret in different ways; remove it"};
}

/// Appends the normal form of a segment of a path to `path`.
result<void> append_segment(std::string& path, std::string_view segment) {
  const auto start = path.size();
  path += std::string_view(segment.begin(), std::ranges::find_if_not(segment, is_unreserved));
  segment.remove_prefix(path.size() - start);
  while (!segment.empty()) {
    const bool is_escaped = segment.front() == '%';
    const auto character = is_escaped ? decode_escape(segment) : std::optional(segment.front());
    if (!character) return malformed_escape("path");
    if (is_control(*character)) return ambiguous_path("a control character");
    if (*character == '/') return ambiguous_path("an encoded slash");
    if (*character == '\\') return ambiguous_path("a backslash");
    if (*character == '#') return ambiguous_path("an encoded '#'");
    if (is_escaped && !is_unreserved(*character))
      append_escape(path, *character);
    else
      path += *character;
    segment.remove_prefix(is_escaped ? escape_bytes : 1);
  }
  const auto appended = std::string_view(path).substr(start);
  if (appended == "." || appended == "..") return ambiguous_path("a segment '.' or '..'");
  return {};
}

/// Decodes a name or a value of a query.
std::optional<std::string> decode_query_part(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  return percent_decode(spaced);
}

}  // namespace

result<std::string> normalize_path(std::string_view target) {
  if (target.find('#') != std::string_view::npos) return ambiguous_path("a fragment");
  auto remaining = without_query(target);
  if (remaining.find("//") != std::string_view::npos) return ambiguous_path("a repeated slash");
  std::string path;
  path.reserve(remaining.size());
  while (!remaining.empty()) {
    const bool has_slash = remaining.find('/') != std::string_view::npos;
    if (const auto appended = append_segment(path, strings::take_until(remaining, '/')); !appended)
      return appended.error();
    if (has_slash) path += '/';
  }
  return path;
}

result<query_parameters> parse_query(std::string_view target) {
  strings::take_until(target, '?');
  query_parameters parameters;
  while (!target.empty()) {
    auto parameter = strings::take_until(target, '&');
    if (parameter.empty()) continue;
    auto name = decode_query_part(strings::take_until(parameter, '='));
    auto value = decode_query_part(parameter);
    if (!name || !value) return malformed_escape("query");
    parameters.emplace_back(std::move(*name), std::move(*value));
  }
  return parameters;
}

}  // namespace troupe::http
