// The recent calls of one virtual actor and their results. The log commits with the actor's state, so a retry
// gets the results of the attempt that took effect instead of running again.
//
// An entry is dropped when its caller reports that the call has finished, or else after the call's deadline.
// The scheme is that of RIFL (Lee et al., SOSP 2015). Times are in Unix microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "virtual_actors/flat_struct.hpp"

namespace troupe::virtual_actors {

/// How far the wall clocks of two nodes may differ. Whatever a retry needs is kept for this much longer.
inline constexpr duration max_clock_skew = 5min;

/// Identifies a call across its attempts. See also `Deduplication` in idl/troupe/call.capnp.
struct call_identity {
  std::string caller;  // a router, or the actor that sent a message
  std::uint64_t sequence = 0;
  std::uint64_t oldest_open = 0;    // the caller has finished all calls with a lower sequence number
  std::uint32_t lost_attempts = 0;  // earlier attempts that may still take effect
  std::uint64_t keep_until = 0;     // no retry arrives after this time
  std::string idempotency_key;      // prefixed with the caller's identity; empty if there is none
  std::uint64_t fingerprint = 0;    // a hash of the method and the parameters, if there is a key
  std::uint64_t client = 0;         // a hash of the authenticated client or end user; 0 for a node

  /// Returns true if an earlier attempt, or an earlier call with the same key, may still be committing.
  bool may_be_repetition() const { return lost_attempts > 0 || !idempotency_key.empty(); }
};

enum class call_outcome : std::uint8_t {
  no_effect,  // a later attempt may run, but an earlier one may not
  unchanged,  // succeeded without a change; the results are only in memory, and it is stored as `no_effect`
  partial,    // has committed changes, but has not finished
  completed,
};

struct logged_call {
  call_identity identity;
  call_outcome outcome = call_outcome::no_effect;
  flat_struct results;  // set if the outcome is `unchanged` or `completed`
};

struct call_log {
  static constexpr std::size_t max_entries = 10'000;
  /// Keeps a single client or end user from filling the log, which would lock out all others. It applies
  /// separately to calls with and without an idempotency key.
  static constexpr std::size_t max_entries_per_client = 1000;

  /// Decides what to do with an attempt. Returns null if it may run, or else the entry that has its results.
  /// Fails with:
  /// - `aborted` if an earlier attempt stopped after a commit, or if the caller no longer waits for this one;
  /// - `failed_precondition` if its idempotency key was used for another request;
  /// - `resource_exhausted` if the log is full.
  result<const logged_call*> check(const call_identity& attempt, std::uint64_t now) const;
  /// Adds `call`, and drops the entries that are no longer needed, including any of the same call.
  void record(logged_call call, std::uint64_t now);
  void drop_expired(std::uint64_t now);
  /// Returns the time after which no entry is needed, or 0 if the log is empty.
  std::uint64_t keep_until() const;

  /// Shared, because each transaction copies the log.
  std::vector<std::shared_ptr<const logged_call>> entries;
};

}  // namespace troupe::virtual_actors
