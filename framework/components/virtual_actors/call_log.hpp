// The recent calls of one virtual actor and their results. They commit with the actor's state, so a retry
// gets the results of the attempt that took effect instead of running again.
//
// A call is forgotten when its caller reports that it has finished, or else after its deadline. The scheme is
// that of RIFL (Lee et al., SOSP 2015). The head row holds as many calls as fit into 1 KiB, so an actor with
// few callers reads and writes no entries. Times are in Unix microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/store.hpp>
#include <troupe/stored.capnp.h>
#include <troupe/task.hpp>
#include <troupe/time.hpp>

#include "base/rpc/metadata.hpp"
#include "virtual_actors/flat_struct.hpp"

namespace troupe::virtual_actors {

class actor_storage;

/// How late an attempt or an actor's first commit may arrive. Whatever rejects it is kept for this long.
inline constexpr duration max_lateness = 5min;

/// Identifies a call across its attempts. See also `Deduplication` in idl/troupe/call.capnp.
struct call_identity {
  std::string caller;  // a router; no caller is a prefix of another
  std::uint64_t sequence = 0;
  std::uint64_t oldest_open = 0;    // the caller has finished all calls with a lower sequence number
  std::uint32_t lost_attempts = 0;  // earlier attempts that may still take effect
  std::uint64_t keep_until = 0;     // no retry is accepted after this time
  std::string idempotency_key;      // prefixed with the original principal; empty without a key
  std::uint64_t fingerprint = 0;    // a hash of the method and the parameters, if there is a key
  std::uint64_t account = 0;        // a hash of the principal to which stored results are charged, or 0

  /// Returns true if an earlier attempt, or an earlier call with the same key, may still be committing.
  bool may_be_repetition() const { return lost_attempts > 0 || !idempotency_key.empty(); }
};

/// After `NO_EFFECT`, a later attempt may run, but an earlier one may not.
using call_outcome = stored::LoggedCall::Outcome;

struct logged_call {
  /// Throws `kj::Exception` if `source` is malformed.
  static logged_call read(stored::LoggedCall::Reader source);
  void write(stored::LoggedCall::Builder target) const;
  /// Returns the approximate size of the stored form.
  std::size_t bytes() const;

  call_identity identity;
  call_outcome outcome = call_outcome::NO_EFFECT;
  flat_struct results;              // set if the outcome is `COMPLETED`
  rpc::response_metadata metadata;  // likewise; without that of interceptors, which run for each attempt
};

// The next three functions belong to a turn, and throw as the reads of `actor_storage` do.

/// Decides what to do with an attempt. Returns nothing if it may run, or else the earlier one.
/// Fails with:
/// - `aborted` if an earlier attempt stopped after a commit, or if the caller no longer waits for this one;
/// - `failed_precondition` if its idempotency key was used for another request;
/// - `resource_exhausted` if its principal has reached `runtime_context::max_result_bytes`.
task<result<std::optional<logged_call>>> check_call(actor_storage& stored, const call_identity& attempt);
/// Stages `call`, and drops the calls that it makes unnecessary, including its own earlier attempts.
task<> record_call(actor_storage& stored, logged_call call);
/// Stages the removal of `expired`, a due entry of the kind `call` or `keyed_call`.
task<> forget_calls(actor_storage& stored, const storage::entry& expired);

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
