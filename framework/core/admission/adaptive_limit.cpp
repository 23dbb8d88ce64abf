#include "admission/adaptive_limit.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::admission {

double adaptive_limit::recent_successes(time_point now) const {
  const duration age = std::max(now - counted_at_, duration::zero());
  return successes_ * std::exp(-to_seconds(age) / (window_ * to_seconds(timeout_)));
}

// If many replicas share a small database, two handlers at each can already be too many.
double adaptive_limit::limit(time_point now) const {
  return timeout_share_ > .1 ? std::floor(1 + recent_successes(now)) : 2 + recent_successes(now);
}

bool adaptive_limit::shows_hidden_queue() const {
  // Long polls time out too, but their number does not grow. A replica that has started during an overload
  // cannot know the baseline.
  return do_most_time_out() &&
         (baseline_in_flight_ ? in_flight_ >= 2 * *baseline_in_flight_ : failed_rounds_ >= 2);
}

void adaptive_limit::on_start(time_point now) {
  if (is_on(now) && are_all_overdue(now)) overdue_ = in_flight_, overdue_before_ = now;
  last_start_ = now;
  ++in_flight_;
  if (!may_start(now)) on_until_ = now + lifetime * timeout_;
}

void adaptive_limit::record(duration latency, duration timeout, bool has_timed_out, time_point now) {
  timeout_ =
      std::max(timeout, timeout_ - timeout_ / 20);  // A retry or a nested call may have little time left.
  // With many handlers in flight, ten would often time out in a row by chance.
  timeout_share_ += (has_timed_out - timeout_share_) / std::max(sample_size, in_flight_ / 10);
  if (shows_hidden_queue()) {
    on_until_ = now + lifetime * timeout_;
    reset_window();
  }
  if (is_on(now)) {
    successes_ = recent_successes(now) + !has_timed_out;
    counted_at_ = now;
  }
  ++round_.handlers;
  round_.has_slow_success |= !has_timed_out && latency > timeout / 20;
  round_.timeouts += has_timed_out;
  round_.total_latency += to_seconds(std::min(latency, timeout)) / to_seconds(timeout_);
  if (round_.handlers >= sample_size && now - round_.began >= timeout_) end_round(now);
}

void adaptive_limit::end_round(time_point now) {
  if (is_on(now) && !do_most_time_out()) adapt_window(round_.total_latency / round_.handlers);
  const double timeouts = 1. * round_.timeouts / round_.handlers;
  bad_rounds_ = timeouts > .1 ? bad_rounds_ + 1 : 0;
  failed_rounds_ = bad_rounds_ > 0 && !round_.has_slow_success ? failed_rounds_ + 1 : 0;
  // If some handlers succeed quickly and many still time out, the cause is not a queue.
  const bool are_successes_fast =
      round_.total_latency / round_.handlers < std::lerp(min_window, 1., timeouts);
  futile_rounds_ =
      is_on(now) && are_successes_fast && timeouts >= .3 && timeouts < .8 ? futile_rounds_ + 1 : 0;
  if (futile_rounds_ >= 2) on_until_ = now;
  // The baseline rises slowly, so that the beginning of an overload does not raise it much.
  // The first round ends early, and may have seen only the cache hits of an overload.
  const bool is_typical =
      round_.began != time_point{} || round_.has_slow_success || in_flight_ <= round_.handlers;
  if (is_typical && bad_rounds_ == 0 && round_.total_latency < round_.handlers / 2.)
    baseline_in_flight_ = std::min<double>(in_flight_, 1.1 * baseline_in_flight_.value_or(in_flight_));
  round_ = {.began = now};
}

void adaptive_limit::adapt_window(double latency) {
  constexpr std::uint32_t rounds_to_hold = 5;
  constexpr double growth = 1.25, tolerance = 1.15;
  if (held_rounds_ < rounds_to_hold)
    held_latency_ += (latency - held_latency_) / ++held_rounds_;
  else if (latency < tolerance * held_latency_ && timeout_share_ <= .1)
    window_ = growth * std::max(window_, latency);
  else
    reset_window();
}

}  // namespace troupe::admission
