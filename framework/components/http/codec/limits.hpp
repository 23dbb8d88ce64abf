// The limits that an HTTP session enforces.
#pragma once

#include <cstddef>
#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::http {

struct limits {
  /// The maximum size of the request line and headers. Each header counts as its length plus 32 bytes.
  std::size_t max_header_bytes = 32u << 10;
  /// The number of requests that one HTTP/2 connection may have in flight.
  std::uint32_t max_concurrent_streams = 256;
  /// The time for the TLS handshake and the first request's headers, and for the headers of each later
  /// request from their first byte.
  duration header_timeout = std::chrono::seconds(15);
  /// A connection is closed after it has had no request in flight for this long.
  duration idle_timeout = std::chrono::seconds(75);
  /// A response is aborted if it has pending output, and the client accepts none of it for this long.
  duration write_timeout = std::chrono::seconds(30);
  /// A connection is drained when it reaches 90 to 100% of this age.
  duration max_connection_age = std::chrono::minutes(30);
};

}  // namespace troupe::http
