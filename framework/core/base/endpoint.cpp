#include <algorithm>
#include <cstring>

#include <arpa/inet.h>

#include <troupe/endpoint.hpp>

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
  if (is_v4()) return address[12] == 127;
  return std::all_of(address.begin(), address.end() - 1, [](std::uint8_t byte) { return byte == 0; }) &&
         address.back() == 1;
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
  endpoint parsed;
  parsed.port = parts->port;
  in_addr v4{};
  if (inet_pton(AF_INET, parts->host.c_str(), &v4) == 1) {
    std::copy(v4_prefix.begin(), v4_prefix.end(), parsed.address.begin());
    std::memcpy(parsed.address.data() + 12, &v4, 4);
    return parsed;
  }
  if (inet_pton(AF_INET6, parts->host.c_str(), parsed.address.data()) == 1) return parsed;
  return invalid_endpoint_error(text);
}

std::string to_string(const endpoint& address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (address.is_v4()) {
    inet_ntop(AF_INET, address.address.data() + 12, text.data(), text.size());
    return std::string(text.data()) + ":" + std::to_string(address.port);
  }
  inet_ntop(AF_INET6, address.address.data(), text.data(), text.size());
  return "[" + std::string(text.data()) + "]:" + std::to_string(address.port);
}

}  // namespace troupe
