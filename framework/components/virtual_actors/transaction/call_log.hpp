// The recent calls of one virtual actor and their results. They commit with the actor's state, so a retry
// gets the results of the attempt that took effect instead of running again.
//
// A call is forgotten when its caller reports that it has finished, or else after its deadline. The scheme is
// that of RIFL (Lee et al., SOSP 2015). The head row holds as many calls as fit into 1 KiB. Each write drops
// the `settled_calls` of all callers from it, so an actor with small results rarely reads or writes entries.
// Times are in Unix microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/store.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>

#include "virtual_actors/records/logged_call.hpp"

namespace troupe::virtual_actors {

class actor_storage;

// The next three functions belong to a turn, and throw as the reads of `actor_storage` do.

/// Decides what to do with an attempt. Returns nothing if it may run, or else the earlier one.
/// Fails with:
/// - `aborted` if an earlier attempt stopped after a commit or a nested call, or if the caller no longer
///   waits for this one;
/// - `failed_precondition` if its idempotency key was used for another request;
/// - `resource_exhausted` if its principal has reached `runtime_context::max_result_bytes`.
task<result<std::optional<logged_call>>> check_call(actor_storage& stored, const call_identity& attempt);
/// Stages `call`, and drops the calls that it makes unnecessary, including its own earlier attempts.
task<> record_call(actor_storage& stored, logged_call call);
/// Stages the removal of `expired`, a due entry of the kind `call` or `keyed_call`.
task<> forget_calls(actor_storage& stored, const storage::entry& expired);

/// Stages the outcome `PARTIAL` for `call`, which has an idempotency key, without reading the store.
void record_interrupted_call(actor_storage& stored, const call_identity& call);

/// The results of the calls that have changed nothing that is stored. They are only kept in memory, where
/// they keep a retry from changing the actor's C++ members twice.
class unsaved_results {
 public:
  /// Returns an earlier attempt of the call, or null.
  const logged_call* find(const call_identity& attempt) const;
  /// Adds a call. Drops those that its caller has finished, and the oldest ones if there are many.
  void add(logged_call added);
  std::size_t bytes() const { return bytes_; }

 private:
  std::vector<logged_call> calls_;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::virtual_actors
