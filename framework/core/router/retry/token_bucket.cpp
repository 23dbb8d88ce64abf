#include "router/retry/token_bucket.hpp"

#include <algorithm>

namespace troupe::retry {

token_bucket::token_bucket(const budget_params& params, time_point now)
    : params_(params), tokens_(params.initial), updated_at_(now) {}

double token_bucket::balance(time_point now) const {
  const double elapsed = to_seconds(now - updated_at_);
  const double half_life = to_seconds(params_.half_life);
  // Let the time-based refill reach at least one token, so that a client with very few calls can still retry.
  const double refill_limit = params_.per_second > 0 ? std::max(1., half_life * params_.per_second) : 0;
  const double idle_balance = std::min(params_.max_balance, refill_limit);
  if (tokens_ <= idle_balance) return std::min(idle_balance, tokens_ + elapsed * params_.per_second);
  return idle_balance + (tokens_ - idle_balance) / (1 + elapsed / half_life);
}

void token_bucket::update_balance(time_point now) {
  tokens_ = balance(now);
  updated_at_ = now;
}

void token_bucket::earn_for(std::uint32_t calls, time_point now) {
  update_balance(now);
  tokens_ = std::min(params_.max_balance, tokens_ + calls * params_.per_call);
}

bool token_bucket::spend(time_point now) {
  update_balance(now);
  if (tokens_ < 1) return false;
  tokens_ -= 1;
  return true;
}

std::unique_ptr<budget_handle> make_own_budget(const std::string&, const budget_params& params,
                                               time_point now) {
  return std::make_unique<token_bucket>(params, now);
}

}  // namespace troupe::retry
