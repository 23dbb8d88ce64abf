#include "router/calls/options.hpp"

#include <array>

namespace troupe::router {

namespace {

constexpr std::array router_option_table = {
    option_of<&routing_options::wait_for_ready_timeout>(
        "wait_for_ready_timeout", at_least(0s),
        "How long a call waits for a replica to appear if its service has no known replica."),
    option_of<&routing_options::aperture>(
        "aperture", at_least(0).with_unit("replicas"),
        "Number of replicas per service that this node connects to and balances over. 0 means all replicas."),
};
// The remaining members are listed elsewhere: `balancing`, `retry`, `policy` and `services`.
static_assert(covers_all_members<routing_options>(router_option_table, 4));

constexpr std::array router_tuning_table = {
    internal_option<&tuning::max_calls>("max_calls", between(2, 1 << 18)),
    internal_option<&tuning::max_pending_bytes>("max_pending_bytes", at_least(0).with_unit("bytes")),
    internal_option<&tuning::stream_rebalance_window>("stream_rebalance_window", at_least(0s)),
    internal_option<&tuning::stall_hedge_p99_multiplier>("stall_hedge_p99_multiplier", at_least(1)),
    internal_option<&tuning::min_stall_hedge_delay>("min_stall_hedge_delay", above(0s)),
    internal_option<&tuning::default_stall_hedge_delay>("default_stall_hedge_delay", above(0s)),
};
static_assert(covers_all_members<tuning>(router_tuning_table, 2));

}  // namespace

service_options options::overrides_of(std::string_view service) const {
  const auto entry = services.find(service);
  return entry != services.end() ? entry->second : service_options();
}

balancing::options options::balancing_options_of(std::string_view service) const {
  return with_overrides(balancing::options{balancing, balancing_tuning}, overrides_of(service)).value();
}

retry::options options::retry_options_of(std::string_view service) const {
  return with_overrides(retry::options{retry, retry_tuning}, overrides_of(service)).value();
}

result<void> options::validate() const {
  const balancing::options balancing_defaults{balancing, balancing_tuning};
  const retry::options retry_defaults{retry, retry_tuning};
  if (auto status = balancing_defaults.validate(); !status) return status;
  if (auto status = retry_defaults.validate(); !status) return status;
  if (auto status = routing_option_list().check(*this); !status) return status;
  if (auto status = tuning_list().check(*this); !status) return status;
  for (const auto& [name, overrides] : services) {
    const auto with_service_name = [&service_name = name](const error& cause) {
      return error{cause.code, "service " + service_name + ": " + cause.message};
    };
    if (const auto merged = with_overrides(balancing_defaults, overrides); !merged)
      return with_service_name(merged.error());
    if (const auto merged = with_overrides(retry_defaults, overrides); !merged)
      return with_service_name(merged.error());
  }
  if (default_stall_hedge_delay < min_stall_hedge_delay)
    return option_error("routing.default_stall_hedge_delay", format_duration(default_stall_hedge_delay),
                        "at least routing.min_stall_hedge_delay, " + format_duration(min_stall_hedge_delay));
  return {};
}

option_list<routing_options> routing_option_list() { return {"routing", router_option_table}; }

option_list<tuning> tuning_list() { return {"routing", router_tuning_table}; }

}  // namespace troupe::router
