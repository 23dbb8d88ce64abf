// What the serving half of a node bounds; each option is told in `list`.
#pragma once

#include <cstddef>

#include <troupe/base/option_list.hpp>
#include <troupe/base/time.hpp>

namespace troupe::server {

struct server_options {
  std::size_t max_connections = 10'000;
  std::size_t max_connections_per_address = 5'000;
  std::size_t max_pending_handshakes = 2'000;
  std::size_t max_request_bytes = 256u << 20;
  std::size_t max_response_bytes = 256u << 20;
  std::size_t max_peer_bytes = 224u << 20;
  std::size_t max_streams = 100'000;
  duration handshake_timeout = std::chrono::seconds(5);
  /// Callers ping every 250 ms.
  duration idle_timeout = std::chrono::seconds(30);
  duration write_timeout = std::chrono::seconds(15);
  duration stuck_timeout = std::chrono::seconds(5);
  std::size_t max_blocking_threads = 128;
  std::size_t max_blocking_queue_size = 10'000;

  static option_list<server_options> list();
};

}  // namespace troupe::server
