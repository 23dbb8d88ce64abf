// The retry budget: a token bucket that prevents retry storms. Each call adds a fraction of a token (a tenth
// by default), and each extra attempt costs one token.
//
// If a whole service is failing, three attempts per call would triple its load. With the budget, the load
// rises by only a tenth. An attempt is charged when it is scheduled, not when it is sent, because otherwise
// all calls in backoff would pass the check together (Envoy issue 30205). Retries and hedges share this
// budget. Hedges that only cut tail latency, as opposed to those for a call that seems stuck, also need a
// token from a smaller budget of their own.
//
// Earned tokens decay with `budget_params::half_life`, down to the balance that the bucket's constant refill
// per second sustains. This bounds the burst of retries that the callers can send at the start of an outage.
//
// Sources: Finagle's RetryBudget, whose deposits expire after 10 s, and gRPC's retry throttling (gRFC A6).
#pragma once

#include <troupe/base/time.hpp>
#include <troupe/router/retry/options.hpp>

namespace troupe::retry {

class budget {
 public:
  budget(const budget_params& params, time_point now);

  /// Adds `budget_params::per_call` tokens to the retry budget. Call it once for each new call.
  void earn(time_point now);
  /// Takes one token for an extra attempt. Returns false if the balance is less than one token.
  bool spend(time_point now);
  double balance(time_point now) const;

 private:
  void update_balance(time_point now);

  budget_params params_;
  double tokens_;
  time_point updated_at_;
};

}  // namespace troupe::retry
