#include "base/ip_range.hpp"

#include "base/strings.hpp"

namespace troupe {

std::optional<endpoint> parse_ip_address(std::string_view text) {
  const std::string address(text);
  const bool is_v6 = address.find(':') != std::string::npos;
  auto parsed = parse_endpoint(is_v6 ? "[" + address + "]:1" : address + ":1");
  if (!parsed) return std::nullopt;
  parsed->port = 0;
  return *parsed;
}

std::string format_ip_address(const endpoint& location) {
  const auto text = to_string(location);
  return location.is_v4() ? text.substr(0, text.find(':')) : text.substr(1, text.find(']') - 1);
}

std::optional<ip_range> ip_range::parse(std::string_view text) {
  const auto address = text.substr(0, text.find('/'));
  const auto network = parse_ip_address(address);
  if (!network) return std::nullopt;
  const unsigned address_bits = address.find(':') == std::string_view::npos ? 32 : 128;
  const auto bits =
      address == text ? address_bits : strings::parse_number<unsigned>(text.substr(address.size() + 1));
  if (!bits || *bits > address_bits) return std::nullopt;
  ip_range range;
  range.network_ = *network;
  range.prefix_bits_ = 128 - address_bits + *bits;
  return range;
}

bool ip_range::contains(const endpoint& location) const {
  for (unsigned bit = 0; bit < prefix_bits_; ++bit)
    if (((location.address[bit / 8] ^ network_.address[bit / 8]) & (0x80 >> (bit % 8))) != 0) return false;
  return true;
}

}  // namespace troupe
