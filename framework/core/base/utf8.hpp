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
utf8_sequence first_utf8_sequence(std::string_view text);

/// Returns `text` with invalid UTF-8 and ASCII control characters replaced by U+FFFD. The result is truncated
/// to the whole characters that fit into `max_bytes`.
std::string to_printable_utf8(std::string_view text, std::size_t max_bytes);

}  // namespace troupe
