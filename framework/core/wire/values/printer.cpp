#include <algorithm>
#include <array>
#include <charconv>

#include <troupe/detail/values/printer.hpp>

namespace troupe::detail {

namespace {

/// Longer `Data` is abbreviated, because it is rarely readable.
constexpr std::size_t max_printed_bytes = 32;

std::string hex_of(unsigned char byte) {
  constexpr std::string_view digits = "0123456789abcdef";
  return {digits[byte >> 4], digits[byte & 15]};
}

/// Returns the shortest text that reads back as `value`.
std::string shortest_text(std::floating_point auto value) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value).ptr};
}

}  // namespace

void value_printer::print_leaf(bool value) { append(value ? "true" : "false"); }
void value_printer::print_leaf(float value) { append(shortest_text(value)); }
void value_printer::print_leaf(double value) { append(shortest_text(value)); }
void value_printer::print_leaf(std::monostate) { append("void"); }
void value_printer::print_leaf(const opaque_value& value) { append(value ? "<opaque>" : "null"); }

void value_printer::print_leaf(unknown_member member) {
  append("<unknown member " + std::to_string(member.discriminant) + ">");
}

// Control characters are escaped, so that a caller cannot forge a log line.
void value_printer::print_leaf(const std::string& text) {
  text_ += '"';
  for (const char character : text) {
    const auto byte = static_cast<unsigned char>(character);
    if (character == '"' || character == '\\')
      text_ += {'\\', character};
    else if (character == '\n')
      text_ += "\\n";
    else if (byte < 0x20 || byte == 0x7f)
      text_ += "\\x" + hex_of(byte);
    else
      text_ += character;
  }
  text_ += '"';
}

void value_printer::print_leaf(const byte_vector& data) {
  append("0x\"");
  for (const auto byte : std::span(data).first(std::min(data.size(), max_printed_bytes)))
    append(hex_of(static_cast<unsigned char>(byte)));
  append(data.size() > max_printed_bytes ? "...\" (" + std::to_string(data.size()) + " bytes)" : "\"");
}

void value_printer::begin_item(std::string_view name) {
  if (!text_.ends_with('{') && !text_.ends_with('[')) append(", ");
  if (!name.empty()) append(name), append(": ");
}

void value_printer::append(std::string_view part) { text_ += part; }

}  // namespace troupe::detail
