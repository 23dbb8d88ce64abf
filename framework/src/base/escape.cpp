#include "base/escape.hpp"

namespace troupe {

namespace {

constexpr std::string_view hex_digits = "0123456789abcdef";

/// C0 and DEL; and C1, which in UTF-8 is 0xc2 with one of these.
constexpr bool is_control(unsigned char one) {
  return (one < 0x20 && one != '\n' && one != '\t') || one == 0x7f;
}
constexpr bool is_second_of_control(unsigned char one) { return one >= 0x80 && one < 0xa0; }

enum class escaping : bool { bytes, json };

std::string shown(std::string_view text, std::string_view newline, escaping how = escaping::bytes) {
  std::string made;
  made.reserve(text.size());
  const auto escape = [&made, how](unsigned char one) {
    made.append(how == escaping::json ? "\\u00" : "\\x")
        .append(1, hex_digits[one >> 4])
        .append(1, hex_digits[one & 15]);
  };
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto one = static_cast<unsigned char>(text[at]);
    const auto next = static_cast<unsigned char>(at + 1 < text.size() ? text[at + 1] : '\0');
    if (one == '\n') {
      made += newline;
    } else if (is_control(one)) {
      escape(one);
    } else if (one == 0xc2 && is_second_of_control(next)) {
      if (how == escaping::bytes) escape(one);  // in JSON it is one character
      escape(next);
      ++at;
    } else {
      made += text[at];
    }
  }
  return made;
}

}  // namespace

std::string printable(std::string_view text) { return shown(text, "\n"); }
std::string printable_json(std::string_view text) { return shown(text, "\n", escaping::json); }
std::string printable_entry(std::string_view text) { return shown(text, "\n    "); }

}  // namespace troupe
