#include <array>

#include <troupe/router/retry/options.hpp>

namespace troupe::retry {

namespace {

constexpr std::array retry_option_table = {
    option_of<&options::attempts_max>(
        "attempts_max", between(1, options::attempts_bound),
        "Attempts of one call that reached a replica, the first included; one more where all "
        "of several fell silent."),
    option_of<&options::budget_per_call>("budget_per_call", between(0, 1).in("attempts"),
                                         "What each call earns for repeats."),
    option_of<&options::throttle>(
        "throttle", anything_goes(),
        "Reject calls locally while the replicas reject more than half of them because of load."),
    option_of<&options::hedges_per_call>("hedges_per_call", between(0, .1),
                                         "The share of a service's calls that may get a second attempt for "
                                         "being slower than its p95."),
};

constexpr std::array retry_internal_table = {
    internal_option<&options::budget_per_second>("budget_per_second", at_least(0).in("attempts")),
    internal_option<&options::budget_initial>("budget_initial", at_least(0).in("attempts")),
    internal_option<&options::budget_max>("budget_max", at_least(0).in("attempts")),
    internal_option<&options::backoff_min>("backoff_min", above(0s)),
    internal_option<&options::backoff_max>("backoff_max", above(0s).up_to(to_bound(1s))),
    internal_option<&options::return_min>("return_min", above(0s)),
    internal_option<&options::return_max>("return_max", above(0s)),
};
static_assert(covers<options>(retry_option_table, retry_internal_table.size()));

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
  if (budget_max < budget_initial)
    return {code::invalid_argument, "retry.budget_max must be at least retry.budget_initial"};
  if (auto sound = in_order("backoff_max", backoff_max, "backoff_min", backoff_min); !sound) return sound;
  return in_order("return_max", return_max, "return_min", return_min);
}

}  // namespace troupe::retry
