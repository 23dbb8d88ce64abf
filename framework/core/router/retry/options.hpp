// The parameters of retries, hedging and client-side throttling. See framework/docs/guides/retries.md.
#pragma once

#include <cstdint>

#include <troupe/options/routing.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/option_list.hpp"

namespace troupe::retry {

/// The parameters of the token bucket behind a retry or hedge budget. One token pays for one attempt.
struct budget_params {
  double per_call = 0;
  double per_second = 0;
  double initial = 0;
  double max_balance = 0;
  duration half_life = duration::max();  // how quickly the tokens earned by calls decay

  friend bool operator==(const budget_params&, const budget_params&) = default;
};

/// The parameters that are not options. Only tests and the simulator change them.
struct tuning {
  bool throttle = true;  // reject calls locally while the replicas shed more than half of them

  /// The fraction of calls that may be hedged, in [0, 0.1]. Hedges are also charged to the retry budget. Dean
  /// and Barroso ("The Tail at Scale", 2013) found that hedging 2% of calls gives nearly all of the benefit.
  double hedge_budget_ratio = .02;

  /// Tokens added to the retry budget per second, so that calls to a rarely used service can still be
  /// retried.
  double budget_per_second = 1;
  double initial_budget = 100;  // the retry tokens at startup; they decay like earned tokens
  double max_budget = 1000;     // the most tokens that the retry budget can hold
};

struct options : retry_options, tuning {
  static constexpr std::uint32_t max_attempts_limit = 8;
  /// The half-life of the retry tokens that calls earn. Because tokens decay, a service that was healthy for
  /// an hour cannot spend an hour's worth of retries at the start of an outage.
  static constexpr duration budget_half_life = 5s;
  /// The longest backoff for a replica that rejects calls because it is starting, restarting or draining.
  static constexpr duration max_unavailable_backoff = 200ms;

  budget_params retry_budget() const {
    return {budget_ratio, budget_per_second, initial_budget, max_budget, budget_half_life};
  }
  budget_params hedge_budget() const { return {hedge_budget_ratio, 0, 1, 20}; }

  /// Returns `invalid_argument` if an option is out of bounds. The message gives the option's name, value and
  /// bounds.
  result<void> validate() const;
};

option_list<retry_options> retry_option_list();
option_list<tuning> tuning_list();

}  // namespace troupe::retry
