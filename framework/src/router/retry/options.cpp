#include <array>

#include <troupe/router/retry/options.hpp>

namespace troupe::retry {

namespace {

constexpr std::array retry_option_table = {
    option_of<&options::max_attempts>(
        "max_attempts", between(1, options::max_attempts_limit),
        "Attempts of one call that reached a replica, the first included; one more where all "
        "of several fell silent."),
    option_of<&options::budget_ratio>("budget_ratio", between(0, 1).with_unit("attempts"),
                                      "What each call earns for repeats."),
    option_of<&options::throttle>(
        "throttle", any_value(),
        "Reject calls locally while the replicas reject more than half of them because of load."),
    option_of<&options::hedge_budget_ratio>(
        "hedge_budget_ratio", between(0, .1),
        "The share of a service's calls that may get a second attempt for "
        "being slower than its p95."),
};

constexpr std::array retry_internal_table = {
    internal_option<&options::budget_per_second>("budget_per_second", at_least(0).with_unit("attempts")),
    internal_option<&options::initial_budget>("initial_budget", at_least(0).with_unit("attempts")),
    internal_option<&options::max_budget>("max_budget", at_least(0).with_unit("attempts")),
    internal_option<&options::min_initial_backoff>("min_initial_backoff", above(0s)),
    internal_option<&options::max_initial_backoff>("max_initial_backoff", above(0s).up_to(to_bound(1s))),
    internal_option<&options::initial_unavailable_backoff>("initial_unavailable_backoff", above(0s)),
    internal_option<&options::max_unavailable_backoff>("max_unavailable_backoff", above(0s)),
};
static_assert(covers_all_members<options>(retry_option_table, retry_internal_table.size()));

/// A time that must not be below another one.
result<void> in_order(const char* name, duration value, const char* lower, duration bound) {
  if (value >= bound) return {};
  return option_error(std::string("retry.") + name, format_duration(value),
                      std::string("at least retry.") + lower + ", " + format_duration(bound));
}

}  // namespace

option_list<options> options::list() { return {"retry", retry_option_table, retry_internal_table}; }

result<void> options::validate() const {
  if (auto sound = list().check(*this); !sound) return sound;
  if (max_budget < initial_budget)
    return {code::invalid_argument, "retry.max_budget must be at least retry.initial_budget"};
  if (auto sound =
          in_order("max_initial_backoff", max_initial_backoff, "min_initial_backoff", min_initial_backoff);
      !sound)
    return sound;
  return in_order("max_unavailable_backoff", max_unavailable_backoff, "initial_unavailable_backoff",
                  initial_unavailable_backoff);
}

}  // namespace troupe::retry
