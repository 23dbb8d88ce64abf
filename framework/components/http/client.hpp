// A small blocking HTTP/1.1 client, with which a node downloads JWT keys and exports traces.
//
// Each request has a connection of its own. The client follows no redirects and uses no proxy.
#pragma once

#include <cstddef>
#include <stop_token>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "http/codec/client_codec.hpp"
#include "http/tls_client.hpp"
#include "net/socket.hpp"

namespace troupe::http {

/// Copies are cheap. Thread-safe.
class client {
 public:
  using resolver = result<std::vector<endpoint>> (*)(std::string_view host_and_port);

  /// `timeout` covers a whole request, including its DNS lookup, and `max_body_bytes` limits the body of its
  /// response.
  client(tls_client_config tls, duration timeout, std::size_t max_body_bytes, resolver lookup = net::resolve)
      : tls_(std::move(tls)), timeout_(timeout), max_body_bytes_(max_body_bytes), lookup_(lookup) {}

  /// Blocks until the response has arrived, so it must not run on an event loop.
  ///
  /// Errors: those of `encode_request`, `net::resolve` and `response_parser::parse`; `unauthenticated` if the
  /// server's certificate is not acceptable; `unavailable`; `resource_exhausted`; `deadline_exceeded`;
  /// `cancelled`.
  result<received_response> send(const outgoing_request& request, const std::stop_token& stop = {}) const;

 private:
  tls_client_config tls_;
  duration timeout_;
  std::size_t max_body_bytes_;
  resolver lookup_;
};

}  // namespace troupe::http
