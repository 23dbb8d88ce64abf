#include "router/retry/options.hpp"

#include <array>

namespace troupe::retry {

namespace {

constexpr std::array retry_option_table = {
    option_of<&retry_options::max_attempts>(
        "max_attempts", between(1, options::max_attempts_limit),
        "Maximum number of attempts per call that reach a replica, including the first. A call gets one "
        "extra attempt if it has tried several replicas and they became unresponsive."),
    option_of<&retry_options::budget_ratio>(
        "budget_ratio", between(0, 1).with_unit("attempts"),
        "Number of retries that each call adds to the retry budget. With 0.1, "
        "retries can add 10% to the traffic."),
};
static_assert(covers_all_members<retry_options>(retry_option_table));

constexpr std::array retry_tuning_table = {
    internal_option<&tuning::throttle>("throttle", any_value()),
    internal_option<&tuning::hedge_budget_ratio>("hedge_budget_ratio", between(0, .1)),
    internal_option<&tuning::budget_per_second>("budget_per_second", at_least(0).with_unit("attempts")),
    internal_option<&tuning::initial_budget>("initial_budget", at_least(0).with_unit("attempts")),
    internal_option<&tuning::max_budget>("max_budget", at_least(0).with_unit("attempts")),
};
static_assert(covers_all_members<tuning>(retry_tuning_table));

}  // namespace

option_list<retry_options> retry_option_list() { return {"retry", retry_option_table}; }

option_list<tuning> tuning_list() { return {"retry", retry_tuning_table}; }

result<void> options::validate() const {
  if (auto status = retry_option_list().check(*this); !status) return status;
  if (auto status = tuning_list().check(*this); !status) return status;
  if (max_budget < initial_budget)
    return {code::invalid_argument, "retry.max_budget must be at least retry.initial_budget"};
  return {};
}

}  // namespace troupe::retry
