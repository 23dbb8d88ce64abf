// The client side of one HTTP/1.1 exchange (RFC 9112), without I/O: it formats a request and parses the
// response. Not thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/key_value_list.hpp"

namespace troupe::http {

struct outgoing_request {
  std::string url;
  /// The headers must be valid; see `parse_header_list`.
  key_value_list headers = {};
  /// If it is set, the request is a POST, and otherwise a GET.
  std::optional<std::string> body = {};
};

struct received_response {
  unsigned status = 0;
  std::string body;
  duration retry_after{0};  // 0 unless the header Retry-After has a number of seconds
};

struct encoded_request {
  bool uses_tls = false;
  std::string host_and_port;
  std::string bytes;  // asks the server to close the connection after its response
};

/// Returns `invalid_argument` unless the URL is http:// or https://, without a user name or a fragment. The
/// error does not quote the URL, which may hold a secret.
result<encoded_request> encode_request(const outgoing_request& request);

/// Parses one response, and skips any informational (1xx) responses before it.
class response_parser {
 public:
  explicit response_parser(std::size_t max_body_bytes);
  ~response_parser();

  /// Returns the response once it is complete. An empty `input` means that the server has closed the
  /// connection. Errors: `resource_exhausted` if the body, or 32 KiB of headers, are exceeded; `unavailable`
  /// if the response is malformed or truncated. REQUIRES: `input` has at most `max_input_bytes`, and no
  /// earlier call has returned a response or an error.
  result<std::optional<received_response>> parse(std::string_view input);
  static constexpr std::size_t max_input_bytes = 16u << 10;

 private:
  struct state;

  const std::size_t max_body_bytes_;
  std::string unparsed_;
  std::unique_ptr<state> state_;
};

}  // namespace troupe::http
