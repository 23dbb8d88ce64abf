// How the life of a call is bounded, and what its two inner modules may do. What each option is, and its
// bounds, stands in `list`; the policy of all services is among the node's own options.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include <troupe/balancing/options.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/router/core/service_options.hpp>
#include <troupe/router/retry/options.hpp>

namespace troupe::router {

struct options {
  balancing::options balancing;
  retry::options retry;
  balancing::policy_kind policy = balancing::policy_kind::dynamic_score;  // of services that name none
  std::map<std::string, service_options, std::less<>> services;           // by name

  // About 300 bytes each, when used.
  std::uint32_t max_calls = 262'144;

  // Calls wait for a connection that is full until their deadline, as large ones do when many start together.
  std::size_t max_pending_bytes = 256u << 20;

  // Long enough for gossip to bring the news of a node that has just started.
  duration wait_for_ready_timeout = 2s;

  // More where that would leave a replica to nobody. Calls with an affinity key, or for one node, go beyond
  // it.
  std::uint32_t aperture = 256;

  // Each such move is a gap of a round trip, and a request: a thousand at once would be a burst.
  duration stream_rebalance_window = 30s;

  // How long calls with an affinity key, and the first calls to a service, wait for replicas that are still
  // connecting for the first time. Connecting within a data centre takes under 1 ms.
  static constexpr duration connect_wait_timeout = 50ms;

  // Internal: the members below are not options. They exist for tests and the simulator.

  // A safe attempt that is older than clamp(stall_hedge_p99_multiplier * p99, min_stall_hedge_delay,
  // remaining / 3) gets one backup elsewhere. Lower p99 multiples cut the tail and cost load (Dean and
  // Barroso, "The Tail at Scale", 2013).
  double stall_hedge_p99_multiplier = 4;
  duration min_stall_hedge_delay = 20ms;
  duration default_stall_hedge_delay =
      1s;  // the threshold until a round trip of the method has been measured

  // The longest reconnect backoff.
  duration max_reconnect_backoff = 5s;

  // What holds for one service, its own options or those of all.
  balancing::policy_kind policy_of(std::string_view service) const;
  bool has_own_policy(std::string_view service) const;
  std::uint32_t aperture_of(std::string_view service) const;
  /// REQUIRES: `validate` has agreed.
  balancing::options balancing_options_of(std::string_view service) const;
  retry::options retry_options_of(std::string_view service) const;

  static option_list<options> list();
  /// Errors: invalid_argument naming the option, its value and its bounds.
  result<void> validate() const;
};

}  // namespace troupe::router
