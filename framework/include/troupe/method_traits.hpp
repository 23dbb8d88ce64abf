// The per-method settings declared by IDL annotations, comparable to a method config in gRPC. Generated code
// stores them, each call gets a copy, and the router acts on them. See
// framework/docs/guides/retries.md and framework/docs/guides/load-shedding.md.
//
// To add a trait, add an annotation to idl/troupe/annotations.capnp, a member here, and an entry to
// annotation_table.cpp. Reflection, code generation and `troupe describe` are driven by that table.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::rpc {

/// How important a call is; an overloaded replica rejects the least critical calls first. Set it with
/// `$Troupe.criticality` or `call::criticality`. Otherwise a call inherits the criticality of the request
/// being handled, or is `normal`. The numbers are part of the wire format.
///
/// Source: Beyer et al., "Site Reliability Engineering" (2016), chapter 21, "Criticality".
enum class criticality : std::uint8_t {
  sheddable = 0,  // work that can be dropped or done later, such as prefetching and batch jobs
  normal = 1,
  critical = 2,  // work whose failure users notice immediately, such as a payment or a login
};

inline constexpr std::size_t criticality_count = 3;

/// Converts a number received from a peer. Unknown numbers become `normal`.
constexpr criticality criticality_from_wire(std::uint8_t number) {
  return number < criticality_count ? static_cast<criticality>(number) : criticality::normal;
}

std::string_view to_string(criticality value);

/// Distinguishes the first attempt of a call from its retries and hedges.
enum class attempt_kind : bool { first, subsequent };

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
/// methods. See `method_traits::hedges_on_stall` for the default.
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

/// The load-balancing policy of `$Troupe.virtualActor` services, which routes each call to the node that owns
/// the actor's key.
inline constexpr std::string_view owner_policy = "owner";

struct method_traits {
  rpc::idempotency idempotency = rpc::idempotency::none;
  hedging hedge = hedging::off;                 // ignored for non-idempotent methods
  std::optional<stall_hedging> hedge_on_stall;  // ignored for non-idempotent methods
  /// True if the method mostly waits for an event. Its calls then do not count as load, and are not hedged.
  bool is_long_poll = false;
  /// How important the call is when a server sheds load. If unset, a call made by a handler inherits the
  /// criticality of the handler's request, and any other call is `normal`.
  std::optional<rpc::criticality> criticality;
  rpc::call_cycle on_call_cycle = call_cycle::admit;
  /// A duration in whole seconds. It has only 16 bits because every call holds a copy of this struct.
  using idle_duration = std::chrono::duration<std::uint16_t>;
  /// The maximum time between two items of a stream. 0 means no limit.
  idle_duration stream_idle_timeout{0};
  duration timeout = std::chrono::seconds(1);  // covers the whole call, including retries

  constexpr rpc::criticality criticality_or_normal() const {
    return criticality.value_or(rpc::criticality::normal);
  }

  /// A write is hedged only on request, because its slow first attempt could overwrite the caller's next
  /// write.
  constexpr bool hedges_on_stall() const {
    return hedge_on_stall ? hedge_on_stall == stall_hedging::on
                          : idempotency == rpc::idempotency::read_only || hedge == hedging::on;
  }

  friend bool operator==(const method_traits&, const method_traits&) = default;
};

/// Checks a method's settings, and returns `invalid_argument` if two of them contradict each other.
result<void> validate(const method_traits& traits);

}  // namespace troupe::rpc
