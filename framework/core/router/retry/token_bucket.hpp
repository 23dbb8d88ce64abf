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

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <troupe/time.hpp>

#include "router/retry/options.hpp"

namespace troupe::retry {

/// A router's access to the retry budget of one service, which it may share with the node's other routers.
class budget_handle {
 public:
  virtual ~budget_handle() = default;

  /// Adds `budget_params::per_call` tokens to the retry budget. Call it once for each new call.
  virtual void earn(time_point now) = 0;
  /// Takes one token for an extra attempt. Returns false if the balance is less than one token.
  virtual bool spend(time_point now) = 0;
  virtual double balance(time_point now) const = 0;
};
using budget_factory = std::function<std::unique_ptr<budget_handle>(const std::string& service,
                                                                    const budget_params&, time_point now)>;

class token_bucket final : public budget_handle {
 public:
  token_bucket(const budget_params& params, time_point now);

  void earn(time_point now) override { earn_for(1, now); }
  void earn_for(std::uint32_t calls, time_point now);
  bool spend(time_point now) override;
  double balance(time_point now) const override;

 private:
  void update_balance(time_point now);

  budget_params params_;
  double tokens_;
  time_point updated_at_;
};

/// The `budget_factory` of a router that shares its budgets with no other.
std::unique_ptr<budget_handle> make_own_budget(const std::string& service, const budget_params& params,
                                               time_point now);

}  // namespace troupe::retry
