// Patterns of names: "cart-*".
#pragma once

#include <string_view>

namespace troupe {

/// `*` stands for any run of characters, an empty one, too; everything else for itself.
constexpr bool matches(std::string_view pattern, std::string_view text) {
  std::size_t at = 0, in = 0;
  auto star = std::string_view::npos;  // the last one, and where the text went on behind it
  std::size_t resumed = 0;
  while (in < text.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = at++;
      resumed = in;
    } else if (at < pattern.size() && pattern[at] == text[in]) {
      ++at;
      ++in;
    } else if (star != std::string_view::npos) {
      at = star + 1;
      in = ++resumed;
    } else {
      return false;
    }
  }
  while (at < pattern.size() && pattern[at] == '*') ++at;
  return at == pattern.size();
}

}  // namespace troupe
