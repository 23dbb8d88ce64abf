// One call to a virtual actor and its results, as the call log stores them. Times are in Unix microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <troupe/stored.capnp.h>
#include <troupe/time.hpp>

#include "base/rpc/acknowledgment.hpp"
#include "base/rpc/metadata.hpp"
#include "virtual_actors/records/flat_struct.hpp"

namespace troupe::virtual_actors {

using rpc::max_lateness;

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
  bool follows_loss = false;        // if true, the call is kept even when it is settled
  std::optional<std::uint64_t> credentials{};  // their hash, if there is a key; release 0.1.0 stored none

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

}  // namespace troupe::virtual_actors
