#include <array>

#include <troupe/router/core/options.hpp>

namespace troupe::router {

namespace {

constexpr std::array router_option_table = {
    option_of<&options::max_calls>("max_calls", between(2, 1 << 24),
                                   "Calls under way at once; beyond, a call ends at once."),
    option_of<&options::max_pending_bytes>(
        "max_pending_bytes", at_least(0).with_unit("bytes"),
        "Of parameters that wait for room on a connection; beyond, a call that finds none ends at once."),
    option_of<&options::wait_for_ready_timeout>("wait_for_ready_timeout", at_least(0s),
                                                "How long a call to a service that nobody is known to serve "
                                                "may wait for somebody to appear."),
    option_of<&options::aperture>("aperture", at_least(0).with_unit("replicas"),
                                  "Of a service, that this node keeps links to, and chooses among; 0: all."),
    option_of<&options::stream_rebalance_window>(
        "stream_rebalance_window", at_least(0s),
        "Over so long a replica that was added gets its share of the open streams that can go on elsewhere; "
        "0: it gets new ones alone."),
};

constexpr std::array router_internal_table = {
    internal_option<&options::stall_hedge_p99_multiplier>("stall_hedge_p99_multiplier", at_least(1)),
    internal_option<&options::min_stall_hedge_delay>("min_stall_hedge_delay", above(0s)),
    internal_option<&options::default_stall_hedge_delay>("default_stall_hedge_delay", above(0s)),
    internal_option<&options::max_reconnect_backoff>("max_reconnect_backoff", at_least(50ms)),
};
// The other members are balancing, retry, services and policy (an option of the node).
static_assert(covers_all_members<options>(router_option_table, router_internal_table.size() + 4));

}  // namespace

balancing::policy_kind options::policy_of(std::string_view service) const {
  return has_own_policy(service) ? *services.find(service)->second.policy : policy;
}

std::uint32_t options::aperture_of(std::string_view service) const {
  const auto own = services.find(service);
  return own != services.end() ? own->second.aperture.value_or(aperture) : aperture;
}

bool options::has_own_policy(std::string_view service) const {
  const auto own = services.find(service);
  return own != services.end() && own->second.policy;
}

balancing::options options::balancing_options_of(std::string_view service) const {
  const auto own = services.find(service);
  return own == services.end() ? balancing : own->second.apply_to(balancing).value();
}

retry::options options::retry_options_of(std::string_view service) const {
  const auto own = services.find(service);
  return own == services.end() ? retry : own->second.apply_to(retry).value();
}

result<void> options::validate() const {
  if (auto sound = balancing.validate(); !sound) return sound;
  if (auto sound = retry.validate(); !sound) return sound;
  if (auto sound = list().check(*this); !sound) return sound;
  for (const auto& [name, own] : services) {
    const auto at_fault = [&of = name](const error& problem) {
      return error{problem.code, "service " + of + ": " + problem.message};
    };
    if (const auto changed = own.apply_to(balancing); !changed) return at_fault(changed.error());
    if (const auto changed = own.apply_to(retry); !changed) return at_fault(changed.error());
  }
  if (default_stall_hedge_delay < min_stall_hedge_delay)
    return option_error("routing.default_stall_hedge_delay", format_duration(default_stall_hedge_delay),
                        "at least routing.min_stall_hedge_delay, " + format_duration(min_stall_hedge_delay));
  return {};
}

option_list<options> options::list() { return {"routing", router_option_table, router_internal_table}; }

}  // namespace troupe::router
