// Per-method settings that control retries, hedging and call cycles, and the retry advice that replicas
// return. See framework/docs/guides/retries.md.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::rpc {

/// Whether a method may safely execute more than once (`$Troupe.idempotency`). The default is `none`. The
/// numbers are part of the wire format.
enum class idempotency : std::uint8_t {
  none = 0,        // non-idempotent, so a regular service never executes a call twice
  idempotent = 1,  // executing a call twice has the same effect as executing it once
  read_only = 2,   // has no side effects
  /// The server recognizes retries. It cannot be declared: the router sets it for the calls to virtual actors
  /// that are not read-only.
  exactly_once = 3,
};

/// Whether the router may send a second attempt if the first exceeds the method's 95th percentile latency
/// (`$Troupe.hedge`). Applies only to idempotent and read-only methods.
enum class hedging : bool { off, on };

/// Whether the router may send a second attempt if the first appears stuck, having taken several times the
/// method's 99th percentile latency (`$Troupe.hedgeOnStall`). Applies only to idempotent and read-only
/// methods.
enum class stall_hedging : bool { off, on };

/// How to treat a cyclic call, such as the second call to A in A -> B -> A (`$Troupe.onCallCycle`).
enum class call_cycle : std::uint8_t {
  admit = 0,   // admit the call even if the service is at its concurrency limit
  queue = 1,   // treat the call like any other
  reject = 2,  // fail the call with FAILED_PRECONDITION without sending it
};

/// Returned by a replica that rejects a request because of overload. `do_not_retry` means that the other
/// replicas appear to be overloaded too.
enum class retry_advice : bool { may_retry, do_not_retry };

/// The metadata key with which a caller marks separate calls to a virtual actor as repetitions of one
/// operation. A gateway sets it from the header Idempotency-Key. See framework/docs/guides/exactly-once.md.
inline constexpr const char* idempotency_key_metadata = "idempotency-key";

/// Returns the name used in the IDL, such as "readOnly".
std::string_view to_string(idempotency value);
std::string_view to_string(call_cycle value);

}  // namespace troupe::rpc
