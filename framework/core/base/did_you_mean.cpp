#include "base/did_you_mean.hpp"

#include <algorithm>
#include <array>

namespace troupe {

namespace {

constexpr std::size_t max_name_length = 128;  // bounds the quadratic cost of `edit_distance`

bool is_same_character(char left, char right) {
  return (left == '_' ? '-' : left) == (right == '_' ? '-' : right);
}

std::string_view last_part(std::string_view name) { return name.substr(name.rfind('.') + 1); }

std::size_t max_distance_for(std::string_view name) { return std::clamp<std::size_t>(name.size() / 3, 1, 3); }

}  // namespace

std::size_t edit_distance(std::string_view left, std::string_view right) {
  if (left.size() > max_name_length || right.size() > max_name_length)
    return std::max(left.size(), right.size());
  // Only the last three rows of the distance matrix are needed.
  std::array<std::array<std::size_t, max_name_length + 1>, 3> rows{};
  for (std::size_t k = 0; k <= right.size(); ++k) rows[0][k] = k;
  for (std::size_t i = 1; i <= left.size(); ++i) {
    auto& row = rows[i % 3];
    const auto& above = rows[(i + 2) % 3];
    const auto& two_above = rows[(i + 1) % 3];
    row[0] = i;
    for (std::size_t k = 1; k <= right.size(); ++k) {
      const std::size_t substitution = is_same_character(left[i - 1], right[k - 1]) ? 0 : 1;
      row[k] = std::min({above[k] + 1, row[k - 1] + 1, above[k - 1] + substitution});
      if (i > 1 && k > 1 && is_same_character(left[i - 1], right[k - 2]) &&
          is_same_character(left[i - 2], right[k - 1]))
        row[k] = std::min(row[k], two_above[k - 2] + 1);
    }
  }
  return rows[left.size() % 3][right.size()];
}

std::string_view nearest_name(std::string_view mistyped, const std::vector<std::string_view>& names) {
  std::string_view nearest;
  std::size_t best_distance = max_distance_for(mistyped) + 1;
  for (const auto name : names) {
    const auto distance = edit_distance(mistyped, name);
    if (distance >= best_distance || distance > max_distance_for(name)) continue;
    nearest = name;
    best_distance = distance;
  }
  return nearest;
}

std::string_view nearest_dotted_name(std::string_view mistyped, const std::vector<std::string_view>& names) {
  if (const auto full_match = nearest_name(mistyped, names); !full_match.empty()) return full_match;
  std::vector<std::string_view> parts;
  for (const auto name : names) parts.push_back(last_part(name));
  const auto part = nearest_name(last_part(mistyped), parts);
  if (part.empty() || std::count(parts.begin(), parts.end(), part) != 1) return {};
  return names[static_cast<std::size_t>(std::find(parts.begin(), parts.end(), part) - parts.begin())];
}

std::string did_you_mean(std::string_view mistyped, const std::vector<std::string_view>& names) {
  const auto suggestion = nearest_dotted_name(mistyped, names);
  return suggestion.empty() ? std::string() : "; did you mean '" + std::string(suggestion) + "'?";
}

}  // namespace troupe
