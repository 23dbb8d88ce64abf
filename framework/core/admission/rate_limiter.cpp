#include "admission/rate_limiter.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::admission {

rate_limiter::rate_limiter(double per_second, std::uint32_t burst, std::size_t max_buckets)
    : per_second_(per_second),
      burst_(burst > 0 ? burst : static_cast<std::uint32_t>(std::ceil(per_second))),
      token_interval_(from_seconds(std::min(1 / per_second, max_refill_seconds / burst_))),
      max_buckets_(max_buckets) {}

duration rate_limiter::try_acquire(std::string_view caller, time_point now, double tokens) {
  const auto charge = tokens == 1
                          ? token_interval_
                          : from_seconds(std::min(tokens * to_seconds(token_interval_), max_refill_seconds));
  const auto bucket = full_at_.find(caller);
  if (bucket == full_at_.end()) {
    add_bucket(caller, now, charge);
    return duration::zero();
  }
  const time_point full_at = std::max(bucket->second, now);
  if (const duration wait = full_at - now - token_interval_ * (burst_ - 1); wait > duration::zero())
    return wait;
  auto entry = fullest_first_.extract({bucket->second, bucket->first});
  entry.value().first = bucket->second = full_at + charge;
  fullest_first_.insert(std::move(entry));
  return duration::zero();
}

void rate_limiter::add_bucket(std::string_view caller, time_point now, duration charge) {
  // Removing two full buckets for each new one shrinks the table after a peak, at a bounded cost per request.
  for (int i = 0; i < 2; ++i)
    if (!fullest_first_.empty() && fullest_first_.begin()->first <= now) remove_fullest_bucket();
  if (full_at_.size() >= max_buckets_) remove_fullest_bucket();
  const auto bucket = full_at_.emplace(caller, now + charge).first;
  fullest_first_.emplace(bucket->second, bucket->first);
}

void rate_limiter::remove_fullest_bucket() {
  const auto bucket = full_at_.find(fullest_first_.begin()->second);
  fullest_first_.erase(fullest_first_.begin());
  full_at_.erase(bucket);
}

}  // namespace troupe::admission
