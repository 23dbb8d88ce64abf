// How much repeating is allowed. What each option is, and its bounds, stands in `list`.
#pragma once

#include <cstdint>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::retry {

/// The terms of one budget (budget.hpp), in attempts.
struct budget_params {
  double per_call = 0;
  double per_second = 0;
  double initial = 0;
  double max_balance = 0;
  duration half_life = duration::max();  // how long the calls' earnings last
};

struct options {
  // More hardly ever helps: what three replicas refused, the fourth refuses too. Where they all fell silent,
  // there is one more.
  std::uint32_t max_attempts = 3;
  static constexpr std::uint32_t max_attempts_limit = 8;

  // The budget of a service (budget.hpp), in attempts. A tenth of the traffic may be repeats.
  double budget_ratio = .1;
  // The half-life of the tokens that calls earn. A service that was healthy for an hour therefore enters an
  // outage with retries for half a second's calls, not for an hour's.
  static constexpr duration budget_half_life = 5s;

  bool throttle = true;  // see throttle.hpp

  // They draw on the budget above as well. "The Tail at Scale" gets nearly all of the gain with 2%.
  double hedge_budget_ratio = .02;

  // Internal: the members below are not options. They exist for tests and the simulator.

  double budget_per_second = 1;  // earned over time, so that a service with few calls can retry
  double initial_budget = 100;   // the starting balance; it decays like earned tokens
  double max_budget = 1000;      // the largest balance

  // Full jitter: the k-th wait is uniform in [0, base * 2^(k-1)), base = clamp(p50, min_initial_backoff,
  // max_initial_backoff).
  duration min_initial_backoff = 5ms;
  duration max_initial_backoff = 50ms;

  // A replica that is starting, restarting or draining refuses without a fault of its own. With nobody else
  // to go to, the k-th wait for it is uniform in [0, min(initial_unavailable_backoff * 2^(k-1),
  // max_unavailable_backoff)).
  duration initial_unavailable_backoff = 5ms;
  duration max_unavailable_backoff = 200ms;

  budget_params retry_budget() const {
    return {budget_ratio, budget_per_second, initial_budget, max_budget, budget_half_life};
  }
  budget_params hedge_budget() const { return {hedge_budget_ratio, 0, 1, 20}; }

  static option_list<options> list();
  /// Errors: invalid_argument naming the option, its value and its bounds.
  result<void> validate() const;
};

}  // namespace troupe::retry
