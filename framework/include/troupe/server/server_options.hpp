// What the serving half of a node bounds; each option is told in `list`.
#pragma once

#include <cstddef>

#include <troupe/base/option_list.hpp>
#include <troupe/base/time.hpp>

namespace troupe::server {

struct server_options {
  std::size_t links_max = 10'000;
  std::size_t address_links_max = 5'000;
  std::size_t strangers_max = 2'000;
  std::size_t request_bytes_max = 256u << 20;
  std::size_t response_bytes_max = 256u << 20;
  std::size_t peer_bytes_max = 224u << 20;
  std::size_t streams_max = 100'000;
  duration hello_within = std::chrono::seconds(5);
  /// Callers ping every 250 ms.
  duration idle_max = std::chrono::seconds(30);
  duration write_timeout = std::chrono::seconds(15);
  duration stuck_after = std::chrono::seconds(5);
  std::size_t blocking_threads_max = 128;
  std::size_t blocking_queue_max = 10'000;

  static option_list<server_options> list();
};

}  // namespace troupe::server
