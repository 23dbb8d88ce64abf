#include <algorithm>

#include <arpa/inet.h>

#include <troupe/endpoint.hpp>

#include "base/ip_range.hpp"
#include "base/redaction.hpp"
#include "base/strings.hpp"

namespace troupe {

namespace {

constexpr std::array<std::uint8_t, 12> v4_prefix = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

error invalid_endpoint_error(std::string_view text) {
  return {
      code::invalid_argument,
      "'" + redact(text) + "' is not a valid address; use HOST:PORT, such as 127.0.0.1:7000 or [::1]:7000"};
}

}  // namespace

bool endpoint::is_v4() const { return std::equal(v4_prefix.begin(), v4_prefix.end(), address.begin()); }

bool endpoint::is_unspecified() const {
  const auto is_zero = [](std::uint8_t byte) { return byte == 0; };
  return std::all_of(address.begin() + 12, address.end(), is_zero) &&
         (is_v4() || std::all_of(address.begin(), address.end(), is_zero));
}

bool endpoint::is_loopback() const {
  constexpr std::array<std::uint8_t, 16> v6_loopback = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
  return is_v4() ? address[12] == 127 : address == v6_loopback;
}

result<host_and_port> split_host_port(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos) return invalid_endpoint_error(text);
  auto host = text.substr(0, colon);
  const auto port = strings::parse_number<std::uint16_t>(text.substr(colon + 1));
  if (!port) return invalid_endpoint_error(text);
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  else if (host.find(':') != std::string_view::npos)
    return invalid_endpoint_error(text);
  // The socket API takes the host as a C string and would truncate it at a null byte.
  if (host.empty() || host.find('\0') != std::string_view::npos) return invalid_endpoint_error(text);
  return host_and_port{std::string(host), *port};
}

result<endpoint> parse_endpoint(std::string_view text) {
  auto parts = split_host_port(text);
  if (!parts) return parts.error();
  endpoint parsed{.port = parts->port};
  if (inet_pton(AF_INET, parts->host.c_str(), parsed.address.data() + 12) == 1) {
    std::copy(v4_prefix.begin(), v4_prefix.end(), parsed.address.begin());
    return parsed;
  }
  if (inet_pton(AF_INET6, parts->host.c_str(), parsed.address.data()) == 1) return parsed;
  return invalid_endpoint_error(text);
}

std::string format_ip_address(const endpoint& location) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  const bool is_v4 = location.is_v4();
  inet_ntop(is_v4 ? AF_INET : AF_INET6, location.address.data() + (is_v4 ? 12 : 0), text.data(), text.size());
  return text.data();
}

std::string to_string(const endpoint& address) {
  const auto host = format_ip_address(address);
  return (address.is_v4() ? host : "[" + host + "]") + ":" + std::to_string(address.port);
}

std::optional<endpoint> parse_ip_address(std::string_view text) {
  const std::string address(text);
  const bool is_v6 = address.find(':') != std::string::npos;
  auto parsed = parse_endpoint(is_v6 ? "[" + address + "]:1" : address + ":1");
  if (!parsed) return std::nullopt;
  parsed->port = 0;
  return *parsed;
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
