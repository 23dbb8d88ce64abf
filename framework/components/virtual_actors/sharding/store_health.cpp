#include "virtual_actors/sharding/store_health.hpp"

#include <algorithm>

namespace troupe::sharding {

store_health::store_health(duration lease) : timeout_(3 * std::max(lease, heartbeat_interval)) {}

void store_health::record_success(time_point started, time_point now) {
  // A store that hangs reports no error, so a long gap also counts as an interruption. The threshold is below
  // the timeout, because another replica's heartbeats may have been further into their interval.
  if (has_failed_ || !last_success_ || now - *last_success_ > timeout_ - heartbeat_interval)
    uninterrupted_since_ = now;
  has_failed_ = false;
  last_started_ = started;
  last_success_ = now;
  next_heartbeat_ = started + heartbeat_interval;
}

void store_health::record_failure(time_point now) {
  constexpr duration retry_delay = 150ms;
  has_failed_ = true;
  next_heartbeat_ = now + retry_delay;
}

void store_health::request_heartbeat() {
  if (!has_failed_) next_heartbeat_ = {};
}

store_status store_health::status(time_point now) const {
  constexpr duration stable_after = 3s;
  const bool can_write = is_ready(now) && !has_failed_;
  return {can_write, can_write && *last_success_ - uninterrupted_since_ >= stable_after, last_started_};
}

time_point store_health::writable_until(time_point now) const {
  return last_success_ && status(now).can_write ? *last_success_ + timeout_ : time_point{};
}

}  // namespace troupe::sharding
