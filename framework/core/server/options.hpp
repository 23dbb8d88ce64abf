// The option tables and the internal parameters of a node's RPC server and of its hosted services.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <troupe/options/network.hpp>
#include <troupe/options/service_config.hpp>
#include <troupe/time.hpp>

#include "admission/options.hpp"
#include "base/option_list.hpp"

namespace troupe::server {

/// The parameters that are not options. Only tests change them.
struct tuning {
  /// The maximum number of inbound connections with an incomplete handshake. Above it, the IP address with
  /// the most such connections has its oldest one closed. Capped at a quarter of the file descriptor limit.
  std::size_t max_pending_handshakes = 2'000;
  /// The limit of each `peer_budget`, in bytes. 0 means half of `max_memory_bytes`. It is never below 8 MiB.
  std::size_t max_peer_bytes = 0;
  /// An inbound connection is closed if it does not complete its handshake within this time.
  duration handshake_timeout = std::chrono::seconds(5);
  /// An inbound connection is closed if nothing is received on it for this long. The minimum is 15 s,
  /// because callers ping at least every 10 s.
  duration idle_timeout = std::chrono::seconds(30);
  /// An inbound connection is closed if it has queued output and the peer reads none of it for this long.
  duration write_timeout = std::chrono::seconds(15);
  /// The maximum number of `on_thread` jobs that wait for a thread. Further jobs fail with
  /// `RESOURCE_EXHAUSTED`.
  std::uint32_t max_blocking_queue_size = 10'000;
};

struct options : server_options, tuning {
  /// Returns the maximum number of established inbound connections from one IP address. Under a small
  /// `max_connections`, the limit for each peer is the stricter one.
  std::size_t max_connections_per_address() const { return std::max<std::size_t>(max_connections / 2, 100); }
};

inline constexpr option_bounds rate_limit_bounds = between(0, 1'000'000).with_unit("requests per second");
inline constexpr option_bounds burst_bounds = between(0, 1'000'000).with_unit("requests");

/// The parameters of a hosted service that are not options. Only tests change them.
struct service_tuning {
  std::optional<std::uint32_t> max_queue_size;  // by default, derived from `service_config::max_in_flight`
};

admission::options admission_options_of(const service_config& config, const service_tuning& tuning);

option_list<service_config> hosting_option_list();
option_list<server_options> server_option_list();

}  // namespace troupe::server
