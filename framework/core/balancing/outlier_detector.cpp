#include "balancing/outlier_detector.hpp"

#include <algorithm>
#include <cmath>

#include <troupe/ids.hpp>

namespace troupe::balancing {

namespace {

constexpr duration half_window = 15s;
// An outlier's success rate is below this minimum, and this many standard deviations below that of its peers.
constexpr double min_healthy_rate = .8, success_rate_stdev_factor = 1.9;
// The fraction by which ejection times vary, so that routers do not all return to a replica at once.
constexpr double ejection_jitter = .2;
// A lower bound on the standard deviation of success rates. Smaller differences, such as 99.9% versus 99.8%,
// are noise.
constexpr double min_stdev = .05;

}  // namespace

void outlier_detector::window::rotate(time_point now) {
  if (now - rotated_at < half_window) return;
  const bool both_expired = now - rotated_at >= 2 * half_window;
  total[1] = both_expired ? 0 : total[0];
  successes[1] = both_expired ? 0 : successes[0];
  total[0] = successes[0] = 0;
  rotated_at = now;
}

void outlier_detector::window::record(bool success, time_point now) {
  rotate(now);
  ++total[0];
  successes[0] += success;
}

void outlier_detector::reset(std::size_t index, bool present) {
  if (index >= entries_.size()) entries_.resize(index + 1);
  entry& replica = entries_[index];
  present_count_ -= replica.present;
  unhealthy_count_ -= replica.present && replica.state != health::healthy;
  replica = entry{};
  replica.present = present;
  present_count_ += present;
  ++version_;
}

void outlier_detector::on_attempt_start(std::size_t index, time_point now) {
  entry& replica = entries_[index];
  if (replica.state != health::probing || replica.trial_in_flight) return;
  replica.trial_in_flight = true;
  replica.trial_started = now;
  ++version_;
}

bool outlier_detector::on_success(std::size_t index, time_point started, time_point now) {
  entry& replica = entries_[index];
  replica.consecutive_failures = 0;
  replica.last_success_started = std::max(replica.last_success_started, started);
  replica.outcomes.record(true, now);
  if (!replica.is_trial(started)) return false;
  replica.state = health::healthy;
  replica.trial_in_flight = false;
  replica.outcomes = {.rotated_at = now};
  replica.consecutive_slow = 0;
  --unhealthy_count_;
  ++version_;
  return true;
}

void outlier_detector::on_latency(std::size_t index, bool is_slow, time_point now) {
  entry& replica = entries_[index];
  if (!is_slow) {
    replica.consecutive_slow = 0;
    last_normal_at_ = now;
    last_normal_replica_ = index;
    return;
  }
  if (++replica.consecutive_slow == 1) replica.slow_since = now;
  if (replica.state == health::healthy &&
      replica.consecutive_slow >= settings_->outlier_detection.consecutive_failures &&
      last_normal_replica_ != index && last_normal_at_ >= replica.slow_since)
    eject(index, "much slower than other replicas", now);
}

void outlier_detector::on_failure(std::size_t index, time_point started, time_point now) {
  entry& replica = entries_[index];
  replica.outcomes.record(false, now);
  ++replica.consecutive_failures;
  if (replica.state != health::healthy) return on_inconclusive(index, started, now);
  if (replica.consecutive_failures >= settings_->outlier_detection.consecutive_failures)
    eject(index, "too many consecutive failures", now);
  else if (is_outlier(index, now))
    eject(index, "success rate far below that of other replicas", now);
}

bool outlier_detector::excuse_timeout(std::size_t index, time_point started, time_point now) {
  entry& replica = entries_[index];
  if (started >= replica.last_success_started) return false;
  replica.last_overtaken_timeout = now;
  return std::ranges::any_of(entries_, [&](const entry& other) {
    return &other != &replica && other.last_overtaken_timeout > started;
  });
}

void outlier_detector::on_error_streak(std::size_t index, time_point started, time_point now) {
  if (entries_[index].state == health::healthy)
    return eject(index, "returns only errors while other replicas succeed", now);
  on_inconclusive(index, started, now);
}

void outlier_detector::on_inconclusive(std::size_t index, time_point started, time_point now) {
  if (entries_[index].is_trial(started))
    eject(index, "the trial call that tested for recovery after the last ejection did not succeed", now);
}

void outlier_detector::repeat_trial(std::size_t index, time_point started) {
  entry& replica = entries_[index];
  if (!replica.is_trial(started)) return;
  replica.trial_in_flight = false;
  ++version_;
}

void outlier_detector::expire_ejection(std::size_t index, time_point now) {
  entry& replica = entries_[index];
  if (replica.state != health::ejected || now < ejected_until(index)) return;
  replica.state = health::probing;
  ++version_;
}

time_point outlier_detector::next_expiry(time_point now) const {
  if (unhealthy_count_ == 0) return never;
  time_point next = never;
  for (std::size_t i = 0; i < entries_.size(); ++i)
    if (entries_[i].state == health::ejected && ejected_until(i) > now)
      next = std::min(next, ejected_until(i));
  return next;
}

// Returns true if the replica's success rate is far below that of the other replicas. The mean and standard
// deviation exclude the replica itself. Otherwise, with three replicas, even an outlier could never be as far
// from the mean as the threshold of 1.9 standard deviations.
bool outlier_detector::is_outlier(std::size_t index, time_point now) {
  entry& replica = entries_[index];
  if (replica.outcomes.requests() < settings_->success_rate_request_volume ||
      replica.outcomes.success_rate() >= min_healthy_rate)
    return false;
  double sum = 0;
  double sum_of_squares = 0;
  double peer_count = 0;
  for (entry& peer : entries_) {
    if (&peer == &replica || !peer.present) continue;
    peer.outcomes.rotate(now);
    if (peer.outcomes.requests() < settings_->success_rate_request_volume) continue;
    const double rate = peer.outcomes.success_rate();
    sum += rate;
    sum_of_squares += rate * rate;
    ++peer_count;
  }
  if (peer_count == 0) return false;
  const double mean = sum / peer_count;
  const double stdev = std::sqrt(std::max(sum_of_squares / peer_count - mean * mean, 0.));
  return replica.outcomes.success_rate() < mean - success_rate_stdev_factor * std::max(stdev, min_stdev);
}

void outlier_detector::eject(std::size_t index, const char* reason, time_point now) {
  entry& replica = entries_[index];
  const bool is_repeat =
      replica.ejected_until != time_point{} && now - replica.ejected_until < settings_->max_ejection_time();
  replica.backoff_exponent = is_repeat ? replica.backoff_exponent + 1 : 0;
  unhealthy_count_ += replica.state == health::healthy;
  replica.state = health::ejected;
  replica.trial_in_flight = false;
  replica.consecutive_failures = replica.consecutive_slow = 0;
  ++ejection_count_;
  ++version_;
  const double backoff_seconds = to_seconds(settings_->outlier_detection.base_ejection_time) *
                                 std::exp2(std::min(replica.backoff_exponent, 20u));
  const double random_fraction =
      static_cast<double>(mix(salt_ ^ mix(index * 64 + replica.backoff_exponent)) >> 11) * 0x1.0p-53;
  const double jittered_seconds = std::min(backoff_seconds, to_seconds(settings_->max_ejection_time())) *
                                  (1 + ejection_jitter * (2 * random_fraction - 1));
  replica.ejected_until = now + from_seconds(jittered_seconds);
  replica.reason = reason;
}

}  // namespace troupe::balancing
