#include "reflection/fields/path_template.hpp"

#include <algorithm>
#include <array>

#include "base/name_validation.hpp"
#include "base/strings.hpp"

namespace troupe::reflection {

namespace {

/// A literal has only characters that the normal form of a path never encodes, so it has one spelling.
bool is_path_literal(std::string_view text) {
  const auto is_unreserved = [](char letter) { return is_name_character(letter) || letter == '~'; };
  return !text.empty() && text != "." && text != ".." && std::ranges::all_of(text, is_unreserved);
}

bool is_wildcard(std::string_view segment) { return segment == "*" || segment == "**"; }

/// Keeps empty segments, also at the end.
std::vector<std::string_view> split_segments(std::string_view text) {
  std::vector<std::string_view> segments;
  for (bool has_more = true; has_more;) {
    has_more = text.find('/') != std::string_view::npos;
    segments.push_back(strings::take_until(text, '/'));
  }
  return segments;
}

/// Moves the next variable or plain segment from `rest` to `parsed`. Returns false if it is malformed.
bool take_template_part(std::string_view& rest, path_template& parsed) {
  const bool is_variable = rest.starts_with('{');
  const auto end = is_variable ? rest.find('}') : std::min(rest.find_first_of("/:"), rest.size());
  if (end == std::string_view::npos) return false;
  auto pattern = is_variable ? rest.substr(1, end - 1) : rest.substr(0, end);
  rest.remove_prefix(is_variable ? end + 1 : end);
  const bool has_pattern = pattern.find('=') != std::string_view::npos;
  const auto name = is_variable ? strings::take_until(pattern, '=') : "";
  const auto first = parsed.segments.size();
  for (const auto segment : split_segments(is_variable && !has_pattern ? "*" : pattern)) {
    if (!is_wildcard(segment) && !is_path_literal(segment)) return false;
    parsed.segments.emplace_back(segment);
  }
  if (is_variable) parsed.variables.push_back({std::string(name), first, parsed.segments.size()});
  return !is_variable || !name.empty();
}

}  // namespace

bool is_routable_path(std::string_view path) {
  if (!path.starts_with('/')) return false;
  path.remove_prefix(1);
  const auto first = strings::take_until(path, '/');
  if (first == "api") return path.size() > 1 && path[0] == 'v' && path[1] >= '0' && path[1] <= '9';
  constexpr std::array<std::string_view, 4> reserved = {"", "live", "metrics", "ready"};
  return std::ranges::count(reserved, first) == 0 && first.find('.', 1) == std::string_view::npos;
}

result<path_template> path_template::parse(std::string_view text) {
  const auto refuse = [text](const std::string& problem) {
    return error{code::invalid_argument, "the path '" + std::string(text) + "' " + problem};
  };
  path_template parsed;
  auto rest = text;
  bool is_valid = rest.starts_with('/');
  while (is_valid && rest.starts_with('/')) {
    rest.remove_prefix(1);
    is_valid = take_template_part(rest, parsed);
  }
  parsed.action = rest;
  if (!is_valid || (!rest.empty() && !(rest.starts_with(':') && is_path_literal(rest.substr(1)))))
    return refuse(
        "is malformed; write it like /orders/{order}/ticket.csv, with literals from A-Z a-z 0-9 . _ - ~");
  if (std::ranges::find(parsed.segments, "**") < parsed.segments.end() - 1)
    return refuse("has a segment after **; move ** to the end");
  if (is_wildcard(parsed.segments.front()) || !is_routable_path("/" + strings::join(parsed.segments, "/")))
    return refuse(
        "could hide a service or the gateway's own endpoints; start it with a literal that has no dot, other "
        "than /live, /ready, /metrics and /api (but /api/v1 is allowed)");
  return parsed;
}

std::optional<std::vector<std::string>> path_template::match(std::string_view path) const {
  if (!path.starts_with('/') || !path.ends_with(action)) return std::nullopt;
  const auto given = split_segments(path.substr(1, path.size() - 1 - action.size()));
  if (segments.back() == "**" ? given.size() < segments.size() : given.size() != segments.size())
    return std::nullopt;
  for (std::size_t i = 0; i < given.size(); ++i)
    // The normal form allows "..:action", which must not become the value "..".
    if (const auto& wanted = segments[std::min(i, segments.size() - 1)];
        given[i].empty() || given[i] == "." || given[i] == ".." ||
        (!is_wildcard(wanted) && given[i] != wanted))
      return std::nullopt;
  std::vector<std::string> values;
  for (const auto& [name, first, end] : variables)
    values.emplace_back(given[first].begin(),
                        given[end == segments.size() ? given.size() - 1 : end - 1].end());
  return values;
}

bool path_template::overlaps(const path_template& other) const {
  // A final wildcard also matches a segment that has an action.
  const auto takes_any = [](const path_template& path) {
    return path.action.empty() && is_wildcard(path.segments.back());
  };
  if (action != other.action && !takes_any(*this) && !takes_any(other)) return false;
  for (std::size_t i = 0; i < std::min(segments.size(), other.segments.size()); ++i) {
    const auto &own = segments[i], &theirs = other.segments[i];
    if (own == "**" || theirs == "**") return true;
    if (own != theirs && own != "*" && theirs != "*") return false;
  }
  return segments.size() == other.segments.size();
}

std::string path_template::rank() const {
  std::string order(1, action.empty() ? 'b' : 'a');
  for (const auto& segment : segments) order += segment == "**" ? 'c' : segment == "*" ? 'b' : 'a';
  return order;
}

}  // namespace troupe::reflection
