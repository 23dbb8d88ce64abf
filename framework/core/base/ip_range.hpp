// IP addresses without a port, and ranges of them in CIDR notation (RFC 4632). Defined in endpoint.cpp.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <troupe/endpoint.hpp>

namespace troupe {

/// Parses "10.1.2.3" or "2001:db8::1". The port of the result is 0.
std::optional<endpoint> parse_ip_address(std::string_view text);
/// Formats the address of `location` as `parse_ip_address` accepts it.
std::string format_ip_address(const endpoint& location);

class ip_range {
 public:
  /// Parses a range such as "10.0.0.0/8" or "2001:db8::/32", or a single address.
  static std::optional<ip_range> parse(std::string_view text);

  bool contains(const endpoint& location) const;

 private:
  endpoint network_;
  unsigned prefix_bits_ = 0;  // of the 128-bit form of the address
};

}  // namespace troupe
