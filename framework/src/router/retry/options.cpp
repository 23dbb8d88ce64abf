#include <array>

#include <troupe/router/retry/options.hpp>

namespace troupe::retry {

namespace {

constexpr std::array retry_option_table = {
    option_of<&options::max_attempts>(
        "max_attempts", between(1, options::max_attempts_limit),
        "Maximum number of attempts per call that reach a replica, including the first. A call gets one "
        "extra attempt if it has tried several replicas and they became unresponsive."),
    option_of<&options::budget_ratio>("budget_ratio", between(0, 1).with_unit("attempts"),
                                      "Number of retries that each call adds to the retry budget. With 0.1, "
                                      "retries can add 10% to the traffic."),
    option_of<&options::throttle>("throttle", any_value(),
                                  "Whether the caller fails some calls without sending them while overloaded "
                                  "replicas reject more than half of its calls."),
    option_of<&options::hedge_budget_ratio>(
        "hedge_budget_ratio", between(0, .1),
        "Maximum fraction of a service's calls that are hedged (also sent to a second replica) because they "
        "have taken longer than the p95 latency."),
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

/// Returns an error if the duration option `name` is less than the option `bound_name`.
result<void> check_at_least(const char* name, duration value, const char* bound_name, duration bound) {
  if (value >= bound) return {};
  return option_error(std::string("retry.") + name, format_duration(value),
                      std::string("at least retry.") + bound_name + ", " + format_duration(bound));
}

}  // namespace

option_list<options> options::list() { return {"retry", retry_option_table, retry_internal_table}; }

result<void> options::validate() const {
  if (auto status = list().check(*this); !status) return status;
  if (max_budget < initial_budget)
    return {code::invalid_argument, "retry.max_budget must be at least retry.initial_budget"};
  if (auto status = check_at_least("max_initial_backoff", max_initial_backoff, "min_initial_backoff",
                                   min_initial_backoff);
      !status)
    return status;
  return check_at_least("max_unavailable_backoff", max_unavailable_backoff, "initial_unavailable_backoff",
                        initial_unavailable_backoff);
}

}  // namespace troupe::retry
