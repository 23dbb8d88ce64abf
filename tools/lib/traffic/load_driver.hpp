// Makes many calls and times them.
//
// In an open loop each call has a time at which it is due, whatever became of those before, and its latency
// counts from then. A closed loop makes the next call when one has ended: it finds how many calls a service
// takes, but waits with a service that stalls, and hardly measures that (Gil Tene's "coordinated omission").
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

/// Calls have numbers from 0. Its functions run one at a time, on any thread, and neither block nor throw.
struct plan {
  /// An error ends the load.
  std::function<result<any_call>(std::uint64_t number)> make;
  /// Since the start; asked once of each call, in order. Empty: the loop is closed.
  std::function<duration(std::uint64_t number)> due;
  /// May be empty.
  std::function<void(std::uint64_t number, const any_response&)> ended;

  /// In an open loop a call beyond so many waits, and its time runs.
  std::uint32_t in_flight = 1;
  /// Calls that are due before are made, and not counted.
  duration warm_up{0};
  /// After that it goes on until either is reached.
  std::uint64_t calls = std::numeric_limits<std::uint64_t>::max();
  duration lasts = duration::max();
};

struct load_result {
  call_stats all;
  std::map<node_id, call_stats> by_replica;  // as response::replica has it
  std::map<code, std::string> first_errors;
  histogram lateness;  // from being due to being made
  duration lasted{1};  // from the warm-up to the last answer, or the end of an open loop's time; never 0
};

/// Blocks until the last call has ended. `goes_on` is asked ten times a second, on this thread; after a no
/// there are no more calls. Errors: those of `make`.
result<load_result> run_load(const plan& what,
                             const std::function<bool(std::uint64_t calls, std::uint64_t errors)>& goes_on);

}  // namespace troupe::traffic
