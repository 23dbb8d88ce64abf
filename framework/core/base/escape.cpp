#include "base/escape.hpp"

#include <charconv>

namespace troupe {

namespace {

constexpr std::string_view hex_digits = "0123456789abcdef";

/// Matches the C0 control characters, except newline and tab, and DEL.
constexpr bool is_control(unsigned char byte) {
  return (byte < 0x20 && byte != '\n' && byte != '\t') || byte == 0x7f;
}
// UTF-8 encodes a C1 control character (U+0080 to U+009F) as 0xc2 followed by a byte in this range.
constexpr bool is_c1_second_byte(unsigned char byte) { return byte >= 0x80 && byte < 0xa0; }

enum class escape_style : bool { bytes, json };

std::string escape_string(std::string_view text, std::string_view newline,
                          escape_style style = escape_style::bytes) {
  std::string escaped;
  escaped.reserve(text.size());
  const auto append_escaped = [&escaped, style](unsigned char byte) {
    escaped.append(style == escape_style::json ? "\\u00" : "\\x")
        .append(1, hex_digits[byte >> 4])
        .append(1, hex_digits[byte & 15]);
  };
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto current = static_cast<unsigned char>(text[i]);
    const auto next = static_cast<unsigned char>(i + 1 < text.size() ? text[i + 1] : '\0');
    if (current == '\n') {
      escaped += newline;
    } else if (is_control(current)) {
      append_escaped(current);
    } else if (current == 0xc2 && is_c1_second_byte(next)) {
      // JSON escapes the code point rather than its two bytes.
      if (style == escape_style::bytes) append_escaped(current);
      append_escaped(next);
      ++i;
    } else {
      escaped += text[i];
    }
  }
  return escaped;
}

}  // namespace

std::string escape_control_characters(std::string_view text) { return escape_string(text, "\n"); }
std::string escape_json_control_characters(std::string_view text) {
  return escape_string(text, "\n", escape_style::json);
}
std::string escape_log_entry(std::string_view text) { return escape_string(text, "\n    "); }

std::string summarize_message(std::string_view text) {
  constexpr std::size_t max_bytes = 512;
  if (text.size() <= max_bytes) return escape_string(text, "\\n");
  auto size = max_bytes;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;  // keeps UTF-8 valid
  return escape_string(text.substr(0, size), "\\n") + "...";
}

std::string percent_encode(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string encoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    // HTTP/2 forbids a header value that starts or ends with a space.
    const bool is_outer_space = byte == ' ' && (i == 0 || i + 1 == text.size());
    if (byte >= ' ' && byte <= '~' && byte != '%' && !is_outer_space)
      encoded += text[i];
    else
      encoded.append({'%', digits[byte >> 4], digits[byte & 15]});
  }
  return encoded;
}

std::optional<std::string> percent_decode(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    auto byte = static_cast<unsigned char>(text[0]);
    const std::size_t size = text[0] == '%' ? 3 : 1;
    if (size > text.size()) return std::nullopt;
    if (size == 3 && std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr != text.data() + 3)
      return std::nullopt;
    decoded += static_cast<char>(byte);
    text.remove_prefix(size);
  }
  return decoded;
}

}  // namespace troupe
