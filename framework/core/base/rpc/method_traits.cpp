#include <troupe/method_traits.hpp>

#include "base/strings.hpp"

namespace troupe::rpc {

result<void> validate(const method_traits& traits) {
  if (traits.hedge == hedging::on && traits.idempotency == idempotency::none)
    return error{code::invalid_argument,
                 "$Troupe.hedge would execute a non-idempotent method twice; declare it idempotent or "
                 "readOnly with $Troupe.idempotency, or set $Troupe.hedge(false)"};
  if (traits.hedge == hedging::on && traits.hedge_on_stall == stall_hedging::off)
    return error{code::invalid_argument,
                 "$Troupe.hedge conflicts with $Troupe.hedgeOnStall(false), which forbids a second attempt; "
                 "remove one of them"};
  if (traits.hedge == hedging::on && traits.is_long_poll)
    return error{
        code::invalid_argument,
        "$Troupe.hedge conflicts with $Troupe.longPoll, because a long poll is slow on purpose; remove "
        "one of them"};
  return {};
}

std::string_view to_string(criticality value) {
  return strings::enum_name(value, {"sheddable", "normal", "critical"});
}

std::string_view to_string(idempotency value) {
  return strings::enum_name(value, {"none", "idempotent", "readOnly", "exactlyOnce"});
}

std::string_view to_string(call_cycle value) {
  return strings::enum_name(value, {"admit", "queue", "reject"});
}

}  // namespace troupe::rpc
