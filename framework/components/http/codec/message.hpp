// The parts of HTTP requests and responses that are the same in HTTP/1.1 and HTTP/2 (RFC 9110).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/codec/end_reason.hpp"

namespace troupe::http {

enum class version : std::uint8_t { http_1_0, http_1_1, http_2 };

/// Returns "HTTP/1.0", "HTTP/1.1" or "HTTP/2".
std::string_view to_string(version value);

struct header {
  std::string name;  // in lowercase
  std::string value;
};

/// Headers or trailers, in the order in which they appear. A name may occur several times.
class header_list {
 public:
  /// REQUIRES: `name` is a lowercase token.
  void add(std::string name, std::string value) {
    if (entries_.empty()) entries_.reserve(8);
    entries_.push_back({std::move(name), std::move(value)});
  }
  /// Like `add`, but does nothing if the list already has a header with this name.
  void add_default(std::string name, std::string value) {
    if (count(name) == 0) add(std::move(name), std::move(value));
  }
  /// Returns the value of the first header with this lowercase name, or else an empty string.
  std::string_view get(std::string_view name) const;
  /// Returns the values of all headers with this lowercase name, separated by ", ".
  std::string get_combined(std::string_view name) const;
  std::size_t count(std::string_view name) const;

  std::size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  auto begin() const { return entries_.begin(); }
  auto end() const { return entries_.end(); }

 private:
  std::vector<header> entries_;
};

/// A request without its body.
struct request_head {
  http::version version = version::http_1_1;
  std::string method;  // such as "POST"
  std::string target;  // the path and query as the client sent them; starts with "/", or is "*"
  /// The Host header or the `:authority` pseudo-header. It is empty only in HTTP/1.0.
  std::string authority;
  /// Excludes pseudo-headers. The Cookie headers of an HTTP/2 request are joined into one.
  header_list headers;
  /// The size of the body, if it is known in advance. It is 0 for a request without a body.
  std::optional<std::uint64_t> content_length;

  /// Returns about how many bytes the members have allocated.
  std::size_t memory() const;
};

/// Returns true for the ASCII control characters, which include the tab.
constexpr bool is_control(char character) {
  return static_cast<unsigned char>(character) < 0x20 || character == 0x7f;
}

/// Returns true if a header value or a chunk extension may not contain `character`.
constexpr bool is_forbidden_in_value(char character) { return is_control(character) && character != '\t'; }

/// The reason why a session responds to a request itself, instead of passing it to a handler.
struct rejection {
  unsigned status = 400;
  std::string reason;  // names the cause and the remedy

  end_reason kind() const { return status == 431 ? end_reason::too_large : end_reason::malformed; }
};

/// Each header counts toward `limits::max_header_bytes` as its length plus this (RFC 9113, section 6.5.2).
constexpr std::size_t header_overhead_bytes = 32;

rejection headers_too_large(std::size_t max_header_bytes);

/// Checks the method, the target and the host of a request.
std::optional<rejection> check_request(const request_head& request);

}  // namespace troupe::http
