// What a node's gateway is set up by; each option is told in `list`.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::gateway {

struct options {
  std::string listen;      // HTTP; empty: nowhere
  std::string rpc_listen;  // Cap'n Proto RPC; the same
  /// Where monitors are answered alone: the node's plain option `metrics_listen`. Empty: nowhere.
  std::string metrics_listen;
  /// The base URL of a collector of traces: the node's plain option `otlp_endpoint`. Empty: none.
  std::string otlp_endpoint;
  std::string certificate;      // of HTTP: a file; empty: it is plain
  std::string certificate_key;  // a file; if empty, the key is in `certificate`
  std::string tokens;           // a file: see tokens.hpp
  std::string client_ca;        // a file: see tls_protocol.hpp
  bool allow_anonymous = false;
  std::vector<std::string> allowed_hosts;
  std::vector<std::string> cors_origins;
  std::size_t max_connections = 1'000;
  std::size_t max_calls = 1'200;
  std::size_t max_header_bytes = 32u << 10;
  duration header_timeout = std::chrono::seconds(15);
  std::size_t max_body_bytes = 4u << 20;
  duration body_timeout = std::chrono::seconds(30);
  duration write_timeout = std::chrono::seconds(30);
  std::size_t max_buffer_bytes_per_address = 128u << 20;
  std::size_t max_buffer_bytes = 512u << 20;
  duration max_timeout = std::chrono::hours(24);

  static option_list<options> list();
  result<void> validate() const;
};

}  // namespace troupe::gateway
