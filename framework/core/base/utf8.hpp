// UTF-8 validation for text that comes from users.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe {

/// U+FFFD, which stands for an invalid sequence.
inline constexpr std::string_view replacement_character = "\xef\xbf\xbd";

struct utf8_sequence {
  std::size_t size;
  bool is_valid;
};

/// Measures the first UTF-8 sequence in `text`, which must not be empty. For an invalid sequence, the size is
/// the number of bytes to replace with a single U+FFFD.
/// Source: the Unicode Standard, section 3.9, table 3-7 and "U+FFFD Substitution of Maximal Subparts".
inline utf8_sequence first_utf8_sequence(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text[0]);
  if (lead < 0x80) return {1, true};
  if (lead < 0xc2 || lead > 0xf4) return {1, false};
  const std::size_t size = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  // The range of the second byte excludes overlong forms, surrogates and values above U+10FFFF.
  int low = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
  int high = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
  for (std::size_t i = 1; i < size; ++i) {
    const int byte = i < text.size() ? static_cast<unsigned char>(text[i]) : 0;
    if (byte < low || byte > high) return {i, false};
    low = 0x80;
    high = 0xbf;
  }
  return {size, true};
}

inline bool is_valid_utf8(std::string_view text) {
  while (!text.empty()) {
    const auto [size, is_valid] = first_utf8_sequence(text);
    if (!is_valid) return false;
    text.remove_prefix(size);
  }
  return true;
}

/// Returns `text` with invalid UTF-8 and ASCII control characters replaced by U+FFFD. The result is truncated
/// to the whole characters that fit into `max_bytes`.
inline std::string to_printable_utf8(std::string_view text, std::size_t max_bytes) {
  std::string printable;
  while (!text.empty()) {
    const auto [size, is_valid] = first_utf8_sequence(text);
    const auto lead = static_cast<unsigned char>(text[0]);
    const auto character =
        is_valid && lead >= ' ' && lead != 0x7f ? text.substr(0, size) : replacement_character;
    if (printable.size() + character.size() > max_bytes) break;
    printable += character;
    text.remove_prefix(size);
  }
  return printable;
}

}  // namespace troupe
