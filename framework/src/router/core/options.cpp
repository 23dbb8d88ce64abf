#include <array>

#include <troupe/router/core/options.hpp>

namespace troupe::router {

namespace {

constexpr std::array router_option_table = {
    option_of<&options::calls_max>("calls_max", between(2, 1 << 24),
                                   "Calls under way at once; beyond, a call ends at once."),
    option_of<&options::waiting_bytes_max>(
        "waiting_bytes_max", at_least(0).in("bytes"),
        "Of parameters that wait for room on a connection; beyond, a call that finds none ends at once."),
    option_of<&options::unknown_service_patience>(
        "unknown_service_patience", at_least(0s),
        "How long a call to a service that nobody is known to serve "
        "may wait for somebody to appear."),
    option_of<&options::aperture>("aperture", at_least(0).in("replicas"),
                                  "Of a service, that this node keeps links to, and chooses among; 0: all."),
    option_of<&options::rebalance_streams>(
        "rebalance_streams", at_least(0s),
        "Over so long a replica that was added gets its share of the open streams that can go on elsewhere; "
        "0: it gets new ones alone."),
};

constexpr std::array router_internal_table = {
    internal_option<&options::stall_p99s>("stall_p99s", at_least(1)),
    internal_option<&options::stall_min>("stall_min", above(0s)),
    internal_option<&options::stall_unknown>("stall_unknown", above(0s)),
    internal_option<&options::redial_max>("redial_max", at_least(50ms)),
};
// The other members are balance, retry, services and policy (an option of the node).
static_assert(covers<options>(router_option_table, router_internal_table.size() + 4));

}  // namespace

balancing::policy_kind options::policy_of(std::string_view service) const {
  return names_policy_of(service) ? *services.find(service)->second.policy : policy;
}

std::uint32_t options::aperture_of(std::string_view service) const {
  const auto own = services.find(service);
  return own != services.end() ? own->second.aperture.value_or(aperture) : aperture;
}

bool options::names_policy_of(std::string_view service) const {
  const auto own = services.find(service);
  return own != services.end() && own->second.policy;
}

balancing::options options::balancing_of(std::string_view service) const {
  const auto own = services.find(service);
  return own == services.end() ? balance : own->second.over(balance).value();
}

retry::options options::repeating_of(std::string_view service) const {
  const auto own = services.find(service);
  return own == services.end() ? retry : own->second.over(retry).value();
}

result<void> options::validate() const {
  if (auto sound = balance.validate(); !sound) return sound;
  if (auto sound = retry.validate(); !sound) return sound;
  if (auto sound = list().check(*this); !sound) return sound;
  for (const auto& [name, own] : services) {
    const auto at_fault = [&of = name](const error& problem) {
      return error{problem.code, "service " + of + ": " + problem.text};
    };
    if (const auto changed = own.over(balance); !changed) return at_fault(changed.error());
    if (const auto changed = own.over(retry); !changed) return at_fault(changed.error());
  }
  if (stall_unknown < stall_min)
    return option_error("routing.stall_unknown", format_duration(stall_unknown),
                        "at least routing.stall_min, " + format_duration(stall_min));
  return {};
}

option_list<options> options::list() { return {"routing", router_option_table, router_internal_table}; }

}  // namespace troupe::router
