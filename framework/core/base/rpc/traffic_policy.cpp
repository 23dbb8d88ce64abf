#include "base/rpc/traffic_policy.hpp"

namespace troupe::rpc {

void method_policy::apply_to(method_traits& traits) const {
  traits.timeout = timeout.value_or(traits.timeout);
  traits.hedge_on_stall = hedge_on_stall.value_or(traits.hedge_on_stall);
  traits.hedge = hedge.value_or(traits.hedge);
  if (!validate(traits)) traits.hedge = hedging::off;
}

method_policy traffic_policy::for_method(std::string_view method) const {
  const auto found = methods.find(method);
  if (found == methods.end()) return all_methods;
  const auto either = [&](auto setting) {
    return found->second.*setting ? found->second.*setting : all_methods.*setting;
  };
  return {either(&method_policy::timeout), either(&method_policy::max_attempts),
          either(&method_policy::retry_on), either(&method_policy::hedge),
          either(&method_policy::hedge_on_stall)};
}

}  // namespace troupe::rpc
