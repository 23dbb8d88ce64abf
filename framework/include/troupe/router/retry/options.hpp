// How much repeating is allowed. What each option is, and its bounds, stands in `list`.
#pragma once

#include <cstdint>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::retry {

/// The terms of one budget (budget.hpp), in attempts.
struct budget_terms {
  double per_call = 0;
  double per_second = 0;
  double initial = 0;
  double most = 0;
  duration memory = duration::max();  // how long the calls' earnings last
};

struct options {
  // More hardly ever helps: what three replicas refused, the fourth refuses too. Where they all fell silent,
  // there is one more.
  std::uint32_t attempts_max = 3;
  static constexpr std::uint32_t attempts_bound = 8;

  // The budget of a service (budget.hpp), in attempts. A tenth of the traffic may be repeats.
  double budget_per_call = .1;
  // The half-life of the tokens that calls earn. A service that was healthy for an hour therefore enters an
  // outage with retries for half a second's calls, not for an hour's.
  static constexpr duration budget_memory = 5s;

  bool throttle = true;  // see throttle.hpp

  // They draw on the budget above as well. "The Tail at Scale" gets nearly all of the gain with 2%.
  double hedges_per_call = .02;

  // Internal: the members below are not options. They exist for tests and the simulator.

  double budget_per_second = 1;  // earned over time, so that a service with few calls can retry
  double budget_initial = 100;   // the starting balance; it decays like earned tokens
  double budget_max = 1000;      // the largest balance

  // Full jitter: the k-th wait is uniform in [0, base * 2^(k-1)), base = clamp(p50, backoff_min,
  // backoff_max).
  duration backoff_min = 5ms;
  duration backoff_max = 50ms;

  // A replica that is starting, restarting or draining refuses without a fault of its own. With nobody else
  // to go to, the k-th wait for it is uniform in [0, min(return_min * 2^(k-1), return_max)).
  duration return_min = 5ms;
  duration return_max = 200ms;

  budget_terms repeats() const {
    return {budget_per_call, budget_per_second, budget_initial, budget_max, budget_memory};
  }
  budget_terms hedges() const { return {hedges_per_call, 0, 1, 20}; }

  static option_list<options> list();
  /// Errors: invalid_argument naming the option, its value and its bounds.
  result<void> validate() const;
};

}  // namespace troupe::retry
