#include "http/codec/message.hpp"

#include <algorithm>

#include "base/format_bytes.hpp"
#include "base/strings.hpp"

namespace troupe::http {

std::string_view to_string(version value) {
  if (value == version::http_2) return "HTTP/2";
  return value == version::http_1_1 ? "HTTP/1.1" : "HTTP/1.0";
}

std::string_view header_list::get(std::string_view name) const {
  for (const auto& entry : entries_)
    if (entry.name == name) return entry.value;
  return {};
}

std::string header_list::get_combined(std::string_view name) const {
  std::string combined;
  std::string_view separator;
  for (const auto& entry : entries_)
    if (entry.name == name) combined.append(std::exchange(separator, ", ")).append(entry.value);
  return combined;
}

std::size_t header_list::count(std::string_view name) const {
  return static_cast<std::size_t>(std::ranges::count(entries_, name, &header::name));
}

std::size_t request_head::memory() const {
  auto bytes = method.size() + target.size() + authority.size();
  for (const auto& [name, value] : headers) bytes += sizeof(header) + name.size() + value.size();
  return bytes;
}

rejection headers_too_large(std::size_t max_header_bytes) {
  return {431, "the request's headers are larger than " + format_bytes(max_header_bytes) +
                   "; send fewer or shorter headers"};
}

std::optional<rejection> check_request(const request_head& request) {
  if (request.method == "CONNECT")
    return rejection{501, "this server is not a proxy and does not support CONNECT; send requests directly"};
  if (!request.target.starts_with('/') && !(request.target == "*" && request.method == "OPTIONS"))
    return rejection{400, "the request target does not start with '/'; send only the path and the query"};
  const auto hosts = request.headers.count("host");
  if (hosts > 1 ||
      (hosts == 1 && strings::to_lower(request.headers.get("host")) != strings::to_lower(request.authority)))
    return rejection{400, "the request names more than one host; send a single Host header"};
  if (request.authority.empty() && request.version != version::http_1_0)
    return rejection{400, "the request names no host; send a Host header"};
  return std::nullopt;
}

}  // namespace troupe::http
