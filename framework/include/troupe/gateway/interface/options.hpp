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
  std::string listen;  // HTTP; empty: nowhere
  std::string rpc;     // Cap'n Proto RPC; the same
  /// Where monitors are answered alone: the node's plain option `metrics`. Empty: nowhere.
  std::string metrics;
  /// The base URL of a collector of traces: the node's plain option `traces`. Empty: none.
  std::string traces;
  std::string certificate;       // of HTTP: a file; empty: it is plain
  std::string certificate_key;   // a file; if empty, the key is in `certificate`
  std::string tokens;            // a file: see tokens.hpp
  std::string client_authority;  // a file: see tls_protocol.hpp
  bool allow_anonymous = false;
  std::vector<std::string> hosts;
  std::vector<std::string> origins;
  std::size_t connections_max = 1'000;
  std::size_t calls_max = 1'200;
  std::size_t header_max = 32u << 10;
  duration header_within = std::chrono::seconds(15);
  std::size_t body_max = 4u << 20;
  duration body_within = std::chrono::seconds(30);
  duration write_timeout = std::chrono::seconds(30);
  std::size_t address_buffer_max = 128u << 20;
  std::size_t buffer_max = 512u << 20;
  duration timeout_max = std::chrono::hours(24);

  static option_list<options> list();
  result<void> validate() const;
};

}  // namespace troupe::gateway
