// The parameters of the client-side router, including load balancing, retries and per-service overrides.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include <troupe/balancing/policy.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "balancing/options.hpp"
#include "base/option_list.hpp"
#include "router/calls/service_options.hpp"
#include "router/retry/options.hpp"

namespace troupe::router {

/// The parameters that are not options. Only tests and the simulator change them.
struct tuning {
  balancing::tuning balancing_tuning;
  retry::tuning retry_tuning;

  /// The limit on outgoing calls in flight, for each event loop. Further calls fail immediately with
  /// RESOURCE_EXHAUSTED. The state of a call takes about 300 bytes, which are allocated only when needed.
  std::uint32_t max_calls = 262'144;

  /// The limit on the total parameter size of calls that are waiting because the connections' send buffers
  /// are full, which happens when many large calls start together. A call that fits within the limit waits
  /// until its deadline. Other calls fail immediately with RESOURCE_EXHAUSTED.
  std::size_t max_pending_bytes = 256u << 20;

  /// The period over which open streams are moved to a newly added replica, or 0 to disable rebalancing. Each
  /// move costs a request and pauses the stream for a round trip, so moves are spread out to avoid a burst.
  duration stream_rebalance_window = 30s;

  /// An idempotent call that seems stuck is also sent to another replica (a stall hedge). That happens after
  /// `stall_hedge_p99_multiplier` times the method's p99 latency, but no sooner than `min_stall_hedge_delay`,
  /// and normally within a third of the time to the deadline. A lower multiplier reduces tail latency but
  /// adds load (Dean and Barroso, "The Tail at Scale", 2013).
  double stall_hedge_p99_multiplier = 4;
  duration min_stall_hedge_delay = 20ms;
  /// How long a call waits before it is considered stuck and is also sent to another replica, as long as the
  /// method's latency has not been measured.
  duration default_stall_hedge_delay = 1s;
};

struct options : routing_options, tuning {
  /// The longest time that a call waits for the first connection to a replica that it prefers. Connecting
  /// within a data center takes under 1 ms.
  static constexpr duration connect_wait_timeout = 50ms;

  /// Notifies the trace exporter that a call has been recorded. Empty if the node does not export spans.
  std::function<void()> on_call_recorded{};

  service_options overrides_of(std::string_view service) const;
  balancing::policy_kind policy_of(std::string_view service) const {
    return overrides_of(service).policy.value_or(policy);
  }
  std::uint32_t aperture_of(std::string_view service) const {
    return overrides_of(service).aperture.value_or(aperture);
  }
  /// Returns the load balancing options of `service`, with its overrides applied. REQUIRES: `validate()` has
  /// succeeded.
  balancing::options balancing_options_of(std::string_view service) const;
  retry::options retry_options_of(std::string_view service) const;

  /// Returns `invalid_argument` if an option is out of bounds. The message gives the option's name, value and
  /// bounds.
  result<void> validate() const;
};

option_list<routing_options> routing_option_list();
option_list<tuning> tuning_list();

}  // namespace troupe::router
