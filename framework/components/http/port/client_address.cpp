#include "http/port/client_address.hpp"

#include <algorithm>

#include "base/strings.hpp"

namespace troupe::http {

endpoint find_client(const endpoint& peer, const header_list& headers,
                     std::span<const ip_range> trusted_proxies) {
  const auto is_trusted = [trusted_proxies](const endpoint& address) {
    return std::ranges::any_of(trusted_proxies,
                               [&](const ip_range& range) { return range.contains(address); });
  };
  if (!is_trusted(peer)) return peer;
  const auto forwarded_for = headers.get_combined("x-forwarded-for");
  auto client = peer;
  for (std::string_view remaining = forwarded_for; !remaining.empty() && is_trusted(client);) {
    const auto comma = remaining.rfind(',');
    const auto element = strings::trim(remaining.substr(comma + 1));
    remaining = remaining.substr(0, comma == std::string_view::npos ? 0 : comma);
    if (const auto address = parse_ip_address(element))
      client = *address;
    else if (const auto with_port = parse_endpoint(element))  // some cloud load balancers add the port
      client = *with_port;
    else
      break;
  }
  return client;
}

}  // namespace troupe::http
