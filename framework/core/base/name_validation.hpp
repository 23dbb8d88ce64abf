// Validation of cluster, node, zone and service names. Names often arrive over the network and end up in file
// paths, command-line arguments, log lines and metric labels, so they are limited to characters that have no
// special meaning in any of those places.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace troupe {

inline constexpr std::size_t max_cluster_name_bytes = 64;
inline constexpr std::size_t max_node_name_bytes = 64;
inline constexpr std::size_t max_service_name_bytes = 128;
inline constexpr std::size_t max_zone_bytes = 64;
inline constexpr std::size_t max_version_bytes = 64;

/// A description of the characters allowed in a name, for use in error messages.
inline constexpr std::string_view name_characters = "A-Z a-z 0-9 . _ -, not beginning with . or -";

constexpr bool is_name_character(char character) {
  return (character >= 'A' && character <= 'Z') || (character >= 'a' && character <= 'z') ||
         (character >= '0' && character <= '9') || character == '.' || character == '_' || character == '-';
}

/// A valid name has 1 to `max_bytes` allowed characters. It must not start with '.' or '-', because ".."
/// would be taken for a directory and "-x" for a command-line option.
constexpr bool is_valid_name(std::string_view text, std::size_t max_bytes) {
  return !text.empty() && text.size() <= max_bytes && text.front() != '.' && text.front() != '-' &&
         std::ranges::all_of(text, is_name_character);
}

/// A zone is a path from the largest unit to the smallest, such as "eu/west-1/a". An empty string means no
/// zone.
constexpr bool is_valid_zone(std::string_view text) {
  return text.size() <= max_zone_bytes && std::all_of(text.begin(), text.end(), [](char character) {
           return is_name_character(character) || character == '/';
         });
}

/// Returns true if `text` is a name in which `*` may stand for any characters.
inline bool is_name_pattern(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char character) {
    return character == '*' || is_name_character(character);
  });
}

/// Returns true if `text` can match "SERVICE.METHOD". Its last component must contain `*` or begin with a
/// lower-case letter, which is how Cap'n Proto method names differ from interface names.
inline bool is_method_pattern(std::string_view text) {
  const auto last = text.substr(text.rfind('.') + 1);
  return is_name_pattern(text) &&
         (last.find('*') != std::string_view::npos ||
          (last.size() < text.size() && !last.empty() && last[0] >= 'a' && last[0] <= 'z'));
}

}  // namespace troupe
