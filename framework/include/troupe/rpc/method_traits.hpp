// What an interface's author declares about a method, as one value: read from the annotations in the IDL,
// kept in generated code, copied whole into each call, and acted on by the router.
//
// Adding a fact: an annotation in idl/troupe/annotations.capnp, a member here, an entry in the table of
// annotation_table.cpp, and whatever acts on it. What reads schemas, generates code and shows interfaces
// works from that table.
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

/// What stands for the policy of a service that says $Troupe.virtualActor: a call goes to its key's owner.
inline constexpr std::string_view owner_policy = "owner";

struct method_traits {
  rpc::idempotency idempotency = rpc::idempotency::none;
  hedging hedge = hedging::off;                      // acted on where the idempotency allows it
  stall_hedging hedge_on_stall = stall_hedging::on;  // the same
  std::optional<rpc::criticality> criticality;  // none: that of the call that is being answered, or normal
  rpc::call_cycle on_call_cycle = call_cycle::admit;
  /// Between two items of a stream; 0: any time. In seconds, as each call carries it.
  using idle_duration = std::chrono::duration<std::uint16_t>;
  idle_duration stream_idle_timeout{0};
  duration timeout = std::chrono::seconds(1);  // for the whole call, attempts included

  constexpr rpc::criticality criticality_or_normal() const {
    return criticality.value_or(rpc::criticality::normal);
  }

  friend bool operator==(const method_traits&, const method_traits&) = default;
};

/// Errors: invalid_argument, where two of them contradict each other.
result<void> validate(const method_traits& declared);

}  // namespace troupe::rpc
