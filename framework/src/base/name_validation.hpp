// What clusters, nodes, zones and services may be called. Names become paths, arguments, lines of a log and
// labels of metrics, and many come over the network: so none of them can mean anything there.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace troupe {

inline constexpr std::size_t cluster_name_bytes_max = 64;
inline constexpr std::size_t node_name_bytes_max = 64;
inline constexpr std::size_t service_name_bytes_max = 128;
inline constexpr std::size_t zone_bytes_max = 64;

/// For errors: "a name is 1 to 64 characters of ...".
inline constexpr std::string_view name_characters = "A-Z a-z 0-9 . _ -, not beginning with . or -";

constexpr bool is_name_character(char one) {
  return (one >= 'A' && one <= 'Z') || (one >= 'a' && one <= 'z') || (one >= '0' && one <= '9') ||
         one == '.' || one == '_' || one == '-';
}

/// 1 to `bytes_max` of such characters. ".." is a folder, and "-x" an option: both are no names.
constexpr bool is_name(std::string_view text, std::size_t bytes_max) {
  return !text.empty() && text.size() <= bytes_max && text.front() != '.' && text.front() != '-' &&
         std::all_of(text.begin(), text.end(), [](char one) { return is_name_character(one); });
}

/// "eu/west-1/a", from the larger to the smaller; or none, an empty text.
constexpr bool is_zone(std::string_view text) {
  return text.size() <= zone_bytes_max &&
         std::all_of(text.begin(), text.end(), [](char one) { return is_name_character(one) || one == '/'; });
}

}  // namespace troupe
