#include <troupe/method_traits.hpp>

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

}  // namespace troupe::rpc
