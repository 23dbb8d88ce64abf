#include "http/codec/message.hpp"

#include <algorithm>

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
  return static_cast<std::size_t>(
      std::count_if(begin(), end(), [name](const header& entry) { return entry.name == name; }));
}

std::size_t request_head::memory() const {
  auto bytes = method.size() + target.size() + authority.size();
  for (const auto& [name, value] : headers) bytes += sizeof(header) + name.size() + value.size();
  return bytes;
}

}  // namespace troupe::http
