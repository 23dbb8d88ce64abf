#include "base/json_writer.hpp"

#include <cstddef>

namespace troupe {

namespace {

struct utf8_sequence {
  std::size_t size;
  bool is_valid;
};

/// Measures the first UTF-8 sequence in `text`, which must not be empty. For an invalid sequence, the size is
/// the number of bytes to replace with a single U+FFFD.
/// Source: the Unicode Standard, section 3.9, table 3-7 and "U+FFFD Substitution of Maximal Subparts".
utf8_sequence first_utf8_sequence(std::string_view text) {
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

/// Appends a code point below U+00A0, escaping it if necessary.
void append_json_character(std::string& json, unsigned char character) {
  constexpr std::string_view special = "\"\\\b\f\n\r\t";
  constexpr std::string_view escapes = "\"\\bfnrt";
  constexpr std::string_view digits = "0123456789abcdef";
  if (character >= ' ' && character <= '~' && character != '"' && character != '\\')
    json += static_cast<char>(character);
  else if (const auto index = special.find(static_cast<char>(character)); index != std::string_view::npos)
    json.append(1, '\\').append(1, escapes[index]);
  else
    json.append("\\u00").append(1, digits[character >> 4]).append(1, digits[character & 15]);
}

}  // namespace

std::string json_string(std::string_view text) {
  std::string json;
  json.reserve(text.size() + 2);
  json += '"';
  while (!text.empty()) {
    const auto [size, is_valid] = first_utf8_sequence(text);
    const auto last = static_cast<unsigned char>(text[size - 1]);
    if (!is_valid)
      json += "\xef\xbf\xbd";
    else if (size == 1 || (text[0] == '\xc2' && last < 0xa0))
      append_json_character(json, last);
    else
      json += text.substr(0, size);
    text.remove_prefix(size);
  }
  json += '"';
  return json;
}

std::string json_array(const std::vector<std::string>& elements) {
  std::string json = "[";
  for (const auto& element : elements) json.append(json.size() > 1 ? "," : "").append(element);
  json += ']';
  return json;
}

json_object& json_object::add_json(std::string_view name, std::string_view json) {
  if (!members_.empty()) members_ += ',';
  members_.append(json_string(name)).append(1, ':').append(json);
  return *this;
}

}  // namespace troupe
