#include <array>

#include <troupe/router/core/options.hpp>

namespace troupe::router {

namespace {

constexpr std::array router_option_table = {
    option_of<&options::max_calls>(
        "max_calls", between(2, 1 << 18),
        "Maximum number of outgoing calls in flight on each event loop. Further calls fail immediately."),
    option_of<&options::max_pending_bytes>(
        "max_pending_bytes", at_least(0).with_unit("bytes"),
        "Maximum total size, for each event loop, of requests waiting for buffer space on a "
        "connection. A call that would exceed it fails immediately."),
    option_of<&options::wait_for_ready_timeout>(
        "wait_for_ready_timeout", at_least(0s),
        "How long a call waits for a replica to appear if its service has no known replica."),
    option_of<&options::aperture>(
        "aperture", at_least(0).with_unit("replicas"),
        "Number of replicas per service that this node connects to and balances over. 0 means all replicas."),
    option_of<&options::stream_rebalance_window>(
        "stream_rebalance_window", at_least(0s),
        "Period over which a new replica takes over its share of the open resumable streams. If the period "
        "is 0, the replica receives only new streams."),
};

constexpr std::array router_internal_table = {
    internal_option<&options::stall_hedge_p99_multiplier>("stall_hedge_p99_multiplier", at_least(1)),
    internal_option<&options::min_stall_hedge_delay>("min_stall_hedge_delay", above(0s)),
    internal_option<&options::default_stall_hedge_delay>("default_stall_hedge_delay", above(0s)),
    internal_option<&options::max_reconnect_backoff>("max_reconnect_backoff", at_least(50ms)),
};
// Checks that every member of `options` has a table entry, except for four that are configured elsewhere:
// `balancing`, `retry`, `services` and `policy`.
static_assert(covers_all_members<options>(router_option_table, router_internal_table.size() + 4));

}  // namespace

balancing::policy_kind options::policy_of(std::string_view service) const {
  return has_own_policy(service) ? *services.find(service)->second.policy : policy;
}

std::uint32_t options::aperture_of(std::string_view service) const {
  const auto entry = services.find(service);
  return entry != services.end() ? entry->second.aperture.value_or(aperture) : aperture;
}

bool options::has_own_policy(std::string_view service) const {
  const auto entry = services.find(service);
  return entry != services.end() && entry->second.policy;
}

balancing::options options::balancing_options_of(std::string_view service) const {
  const auto entry = services.find(service);
  return entry == services.end() ? balancing : entry->second.apply_to(balancing).value();
}

retry::options options::retry_options_of(std::string_view service) const {
  const auto entry = services.find(service);
  return entry == services.end() ? retry : entry->second.apply_to(retry).value();
}

result<void> options::validate() const {
  if (auto status = balancing.validate(); !status) return status;
  if (auto status = retry.validate(); !status) return status;
  if (auto status = list().check(*this); !status) return status;
  for (const auto& [name, overrides] : services) {
    const auto with_service_name = [&service_name = name](const error& cause) {
      return error{cause.code, "service " + service_name + ": " + cause.message};
    };
    if (const auto merged = overrides.apply_to(balancing); !merged) return with_service_name(merged.error());
    if (const auto merged = overrides.apply_to(retry); !merged) return with_service_name(merged.error());
  }
  if (default_stall_hedge_delay < min_stall_hedge_delay)
    return option_error("routing.default_stall_hedge_delay", format_duration(default_stall_hedge_delay),
                        "at least routing.min_stall_hedge_delay, " + format_duration(min_stall_hedge_delay));
  return {};
}

option_list<options> options::list() { return {"routing", router_option_table, router_internal_table}; }

}  // namespace troupe::router
