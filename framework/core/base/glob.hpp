// Glob matching for name patterns such as "cart-*".
#pragma once

#include <string_view>

namespace troupe {

/// `*` matches any sequence of characters, including the empty one. Every other character matches only
/// itself.
constexpr bool glob_matches(std::string_view pattern, std::string_view text) {
  std::size_t pattern_pos = 0, text_pos = 0;
  /// On a mismatch, backtrack to the most recent `*` and let it consume one more character of `text`.
  auto last_star = std::string_view::npos;
  std::size_t backtrack_pos = 0;
  while (text_pos < text.size()) {
    if (pattern_pos < pattern.size() && pattern[pattern_pos] == '*') {
      last_star = pattern_pos++;
      backtrack_pos = text_pos;
    } else if (pattern_pos < pattern.size() && pattern[pattern_pos] == text[text_pos]) {
      ++pattern_pos;
      ++text_pos;
    } else if (last_star != std::string_view::npos) {
      pattern_pos = last_star + 1;
      text_pos = ++backtrack_pos;
    } else {
      return false;
    }
  }
  while (pattern_pos < pattern.size() && pattern[pattern_pos] == '*') ++pattern_pos;
  return pattern_pos == pattern.size();
}

}  // namespace troupe
