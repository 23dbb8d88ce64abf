// A load generator that measures call latency, in an open or a closed loop.
//
// In an open loop, each call has a scheduled start time that does not depend on earlier calls, and latency is
// measured from that time. In a closed loop, a call starts when an earlier one completes. A closed loop finds
// a service's maximum throughput, but it pauses while the service stalls and so under-reports latency (Gil
// Tene's "coordinated omission").
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <string>

#include <capnp/any.h>

#include <troupe/client.hpp>

#include "stats.hpp"

namespace troupe::traffic {

using any_call = call<capnp::AnyPointer>;
using any_response = response<capnp::AnyPointer>;

/// Describes a load test. Calls are numbered from 0. The callbacks run one at a time on any thread, and must
/// not block or throw.
struct plan {
  /// Creates the call with the given number. An error stops the test.
  std::function<result<any_call>(std::uint64_t number)> make_call;
  /// Returns the time at which a call should start, relative to the start of the test. Invoked once per call,
  /// in order. If this function is unset, the test runs in a closed loop: each call starts when an earlier
  /// one completes.
  std::function<duration(std::uint64_t number)> scheduled_time;
  /// Optional. Called when a call completes.
  std::function<void(std::uint64_t number, const any_response&)> on_complete;

  /// The maximum number of concurrent calls. If a call's scheduled time arrives while this many are in
  /// flight, the call waits, and the wait counts toward its latency.
  std::uint32_t max_in_flight = 1;
  /// Calls scheduled during this initial period are sent but not measured.
  duration warm_up{0};
  /// The test ends after this many measured calls or this much time after the warm-up, whichever comes first.
  std::uint64_t max_calls = std::numeric_limits<std::uint64_t>::max();
  duration max_duration = duration::max();
};

struct load_result {
  call_stats all;
  std::map<node_id, call_stats> by_replica;  // Keyed by the replica that responded.
  std::map<code, std::string> first_errors;
  histogram schedule_lag;  // The delay between each call's scheduled and actual start.
  /// The measured time, from the end of the warm-up to the last response. If an open-loop test runs to its
  /// time limit, this is at least `plan::max_duration`. It is never 0, so it is safe to divide by.
  duration elapsed{1};
};

/// Runs a load test, and blocks until the last call has completed. Calls `should_continue` on this thread
/// every 100 ms, and starts no more calls once it returns false. Fails if `plan::make_call` fails.
result<load_result> run_load(
    const plan& load_plan,
    const std::function<bool(std::uint64_t calls, std::uint64_t errors)>& should_continue);

}  // namespace troupe::traffic
