#include <troupe/rpc/method_traits.hpp>

namespace troupe::rpc {

result<void> validate(const method_traits& declared) {
  if (declared.hedge == hedging::on && declared.idempotency == idempotency::none)
    return error{
        code::invalid_argument,
        "$Troupe.hedge would execute a non-idempotent method twice; declare it idempotent or readOnly with "
        "$Troupe.idempotency, or say $Troupe.hedge(false)"};
  if (declared.hedge == hedging::on && declared.hedge_on_stall == stall_hedging::off)
    return error{
        code::invalid_argument,
        "$Troupe.hedge starts the second attempt that $Troupe.hedgeOnStall(false) forbids; say one of them"};
  return {};
}

}  // namespace troupe::rpc
