#include "http/port/loop_queue.hpp"

#include <algorithm>

#include "base/rpc/freshness.hpp"

namespace troupe::http {

namespace {

/// Shorter timeouts count as this long. Clients choose them, and a CPU limit alone can delay any request by
/// a tenth of this.
constexpr duration min_timeout = 1s;
constexpr duration max_timeout = 10s;
/// A loop that has only paused catches up within this time.
constexpr duration saturation_time = 500ms;
/// A call waits for the loop this many times, but only the first wait is measured.
constexpr int waits_per_call = 4;
/// If one in N of a connection's streams may wait, the others can carry N times as many calls to be rejected.
/// Any further calls would use up their timeouts in the client's queue.
constexpr std::size_t max_overload = 16;
constexpr std::size_t max_timeouts_in_a_row = 20;

duration bounded(loop_queue::stated_timeout timeout) {
  return std::clamp(timeout.value_or(min_timeout), min_timeout, max_timeout);
}

}  // namespace

duration loop_queue::allowed_wait() const { return admission::strict_wait(bounded(state_.missed_timeout())); }

bool loop_queue::is_saturated(time_point now) const { return busy_time_(now) >= saturation_time; }

void loop_queue::on_start(duration waited, stated_timeout timeout, time_point now) {
  const double allowed = to_seconds(allowed_wait());
  const double elapsed = to_seconds(now - std::exchange(last_start_, now));
  recent_starts_ = 1 + recent_starts_ * rpc::exp_decay(elapsed / allowed);
  update(to_seconds(waited) / allowed, timeout, now);
}

// Rejected callers are not in this queue, so even those that call in a loop make it grow during a retest.
// Each retest therefore allows a longer queue than the last, until the queue fits or a deadline is missed.
void loop_queue::update(double length, stated_timeout timeout, time_point now) {
  state_.update(0, false, now);
  if (length * waits_per_call <= 1 || !is_saturated(now) || length <= max_retest_length_) return;
  if (!state_.applies_to(bounded(timeout)) || state_.is_strict_for(bounded(timeout))) return;
  state_.on_miss(min_timeout, now);
  max_retest_length_ *= 1.5;
}

void loop_queue::on_miss(stated_timeout timeout, time_point now) {
  state_.on_miss(bounded(timeout), now);
  max_retest_length_ = 1;
}

bool loop_queue::on_timeout(duration waited, duration age, stated_timeout timeout, time_point now) {
  if (waited <= age / waits_per_call) return false;
  // If all calls fail after a short wait, they have used up their time in the queue of an HTTP/2 client.
  const bool do_all_fail = ++timeouts_in_a_row_ > max_timeouts_in_a_row;
  if (!is_saturated(now) || (waited <= admission::strict_wait(min_timeout) && !do_all_fail)) return false;
  // The loop notices late that a client has left, so the age of a later miss would overstate the timeout.
  on_miss(!timeout && state_.is_patient() ? age : timeout, now);
  return true;
}

bool loop_queue::rejects_arrival(waiting_count connection, stated_timeout timeout, time_point now) {
  if (state_.is_patient()) return false;
  // By Little's law, a queue of `max_size` takes at most the allowed wait.
  const auto max_size = 1 + std::min(static_cast<std::size_t>(recent_starts_), limits_.max_calls / 2);
  const auto size = connection * std::max<std::size_t>(waiting_connections_, 1);  // if all had this many
  update(static_cast<double>(size) / static_cast<double>(max_size), timeout, now);
  // A queue that is too long shrinks by halves, which spares the connections that have not filled it.
  const bool has_its_share = size > std::max(max_size / waits_per_call, size_ / 2) ||
                             waiting_connections_ > max_size ||
                             connection * max_overload > limits_.max_concurrent_streams;
  if (!has_its_share || !state_.is_strict_for(bounded(timeout))) return false;
  state_.on_rejection(now);
  return true;
}

duration loop_queue::excess_wait(duration waited, stated_timeout timeout, time_point now) {
  if (waited <= allowed_wait() || !state_.is_strict_for(bounded(timeout))) return 0s;
  state_.on_rejection(now);
  return std::min(waited - allowed_wait(), allowed_wait());
}

}  // namespace troupe::http
