// The checks of a request that are the same in HTTP/1.1 and HTTP/2.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "http/codec/end_reason.hpp"
#include "http/codec/message.hpp"

namespace troupe::http {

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
