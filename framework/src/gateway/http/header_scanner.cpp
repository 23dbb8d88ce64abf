#include "gateway/http/header_scanner.hpp"

#include <utility>

namespace troupe::gateway {

std::optional<std::size_t> header_scanner::scan(std::string_view input) {
  constexpr std::size_t line_overhead = 32;
  for (std::size_t consumed = 0; consumed < input.size();) {
    const char byte = input[consumed++];
    if (byte == '\n' && (head_.last == '\n' || (head_.last == '\r' && head_.before_last == '\n'))) {
      head_ = {};
      return consumed;
    }
    ++head_.bytes;
    if (byte == '\r' || byte == '\n') {
      // KJ also ends a line at a lone carriage return.
      if (byte == '\r' || head_.last != '\r') head_.overhead += line_overhead;
      head_.is_in_name = true;
      name_.clear();
    } else if (head_.is_in_name) {
      add_to_name(byte);
    }
    if (head_.bytes + head_.overhead > max_bytes_) return std::nullopt;
    head_.before_last = std::exchange(head_.last, byte);
  }
  return input.size();
}

void header_scanner::add_to_name(char byte) {
  constexpr std::size_t max_name_length = 64;  // longer than any header name in `table_`
  if (byte != ':' && byte != ' ' && byte != '\t' && name_.size() < max_name_length)
    return name_.push_back(byte);
  head_.is_in_name = false;
  KJ_IF_MAYBE (id, table_.stringToId(name_.c_str())) {
    const auto bit = std::uint64_t{1} << (id->hashCode() % 64);
    if ((head_.seen_headers & bit) != 0) head_.overhead += head_.bytes;
    head_.seen_headers |= bit;
  }
}

}  // namespace troupe::gateway
