// Splits URLs into their parts, without decoding or normalizing them. The results are views into the input.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

namespace troupe {

/// Returns the text before the first '?' of a URL or an HTTP request target.
inline std::string_view without_query(std::string_view url) { return url.substr(0, url.find('?')); }

struct http_url {
  std::string_view origin;  // "https://otel.local:4318"
  std::string_view target;  // the rest, such as "/v1/traces?key=1"; may be empty
};

/// Returns nullopt unless `url` starts with "http://" or "https://", has a host, and contains no whitespace.
inline std::optional<http_url> parse_http_url(std::string_view url) {
  if (!url.starts_with("http://") && !url.starts_with("https://")) return std::nullopt;
  if (url.find_first_of(" \t\r\n") != std::string_view::npos) return std::nullopt;
  const auto host_begin = url.find("://") + 3;
  const auto host_end = std::min(url.find('/', host_begin), url.size());
  if (host_end == host_begin) return std::nullopt;
  return http_url{url.substr(0, host_end), url.substr(host_end)};
}

}  // namespace troupe
