// The per-method settings declared by IDL annotations, comparable to a method config in gRPC. Generated code
// stores them, each call gets a copy, and the router acts on them.
//
// To add a trait, add an annotation to idl/troupe/annotations.capnp, a member here, and an entry to
// annotation_table.cpp. Reflection, code generation and `troupe describe` are driven by that table.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/rpc/criticality.hpp>
#include <troupe/rpc/idempotency.hpp>

namespace troupe::rpc {

/// The load-balancing policy of `$Troupe.virtualActor` services, which routes each call to the node that owns
/// the actor's key.
inline constexpr std::string_view owner_policy = "owner";

struct method_traits {
  rpc::idempotency idempotency = rpc::idempotency::none;
  /// Whether the router may send a second attempt if the first exceeds the method's p95 latency. Ignored for
  /// non-idempotent methods.
  hedging hedge = hedging::off;
  stall_hedging hedge_on_stall = stall_hedging::on;  // ignored for non-idempotent methods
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

  friend bool operator==(const method_traits&, const method_traits&) = default;
};

/// Checks a method's settings, and returns `invalid_argument` if two of them contradict each other.
result<void> validate(const method_traits& traits);

}  // namespace troupe::rpc
