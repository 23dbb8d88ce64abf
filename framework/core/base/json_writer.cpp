#include "base/json_writer.hpp"

#include "base/strings.hpp"
#include "base/utf8.hpp"

namespace troupe {

namespace {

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
      json += replacement_character;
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
  return '[' + strings::join(elements, ",") + ']';
}

json_object& json_object::add_json(std::string_view name, std::string_view json) {
  if (!members_.empty()) members_ += ',';
  members_.append(json_string(name)).append(1, ':').append(json);
  return *this;
}

}  // namespace troupe
