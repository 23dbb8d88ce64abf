// Quarantines requests that crash nodes. Times are in Unix microseconds.
//
// A call whose earlier attempt was lost is a suspect. The actor commits a note before it runs the handler,
// and removes the note afterwards. A note whose process has disappeared counts as another crash. A suspect is
// identified by its method and parameters, so a client that repeats it as a new call is recognized too.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

#include "virtual_actors/retry_state.hpp"

namespace troupe::virtual_actors {

struct suspect_call {
  std::uint64_t fingerprint = 0;
  std::string method;
  std::uint32_t crashes = 0;
  identity runner{};  // unset unless an attempt has started and not finished
  std::uint64_t updated_at = 0;
};

struct suspect_calls {
  /// After this time, one more attempt of a quarantined request may run, in case the handler has been fixed.
  static constexpr duration quarantine_time = 10min;

  /// Settles the attempts that have not finished, and forgets old suspects. Returns those that have crashed
  /// another node. REQUIRES: no handler of the actor is running.
  std::vector<suspect_call> review(const attempt_context& replica);
  /// Notes that an attempt starts, if it is a retry or a known suspect, and returns whether it did. Fails
  /// with `failed_precondition` if the attempt must not run. REQUIRES: `review` has been called in this turn.
  result<bool> begin(std::uint64_t fingerprint, std::string_view method, bool is_retry,
                     const attempt_context& replica);
  /// Forgets a suspect whose handler has finished.
  void finish(std::uint64_t fingerprint);
  /// Returns when `review` should next run even if the actor gets no call, or 0.
  std::uint64_t next_review() const;

  std::vector<suspect_call> calls;
};

}  // namespace troupe::virtual_actors
