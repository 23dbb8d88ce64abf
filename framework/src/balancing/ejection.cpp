#include "balancing/ejection.hpp"

#include <algorithm>
#include <cmath>

#include <troupe/base/hash.hpp>

namespace troupe::balancing {

namespace {

constexpr duration half_window = 15s;
// Below this spread between peers, a difference is noise: two replicas at 99.9% and 99.8% are equal.
constexpr double sigma_min = .05;

}  // namespace

std::string_view to_string(health value) {
  switch (value) {
    case health::healthy:
      return "healthy";
    case health::ejected:
      return "ejected";
    case health::probing:
      return "probing";
  }
  return "?";
}

void ejection::window::turn(time_point now) {
  if (now - turned < half_window) return;
  const bool both = now - turned >= 2 * half_window;
  total[1] = both ? 0 : total[0];
  good[1] = both ? 0 : good[0];
  total[0] = good[0] = 0;
  turned = now;
}

void ejection::window::count(bool success, time_point now) {
  turn(now);
  ++total[0];
  good[0] += success;
}

void ejection::reset(std::size_t index, bool present) {
  if (index >= everyone_.size()) everyone_.resize(index + 1);
  entry& it = everyone_[index];
  present_ -= it.present;
  out_ -= it.present && it.state != health::healthy;
  it = entry{};
  it.present = present;
  present_ += present;
  ++changes_;
}

void ejection::began(std::size_t index, time_point now) {
  entry& it = everyone_[index];
  if (it.state != health::probing || it.trial_under_way) return;
  it.trial_under_way = true;
  it.trial_started = now;
  ++changes_;
}

bool ejection::succeeded(std::size_t index, time_point started, time_point now) {
  entry& it = everyone_[index];
  it.failures = 0;
  it.outcomes.count(true, now);
  if (it.state != health::probing || !it.trial_under_way || started < it.trial_started) return false;
  it.state = health::healthy;
  it.trial_under_way = false;
  it.outcomes = window{};
  it.outcomes.turned = now;
  it.slow = 0;
  --out_;
  ++changes_;
  return true;
}

void ejection::paced(std::size_t index, pace how, time_point now) {
  entry& it = everyone_[index];
  if (how == pace::usual) {
    it.slow = 0;
    at_pace_ = {now, index};
    return;
  }
  if (++it.slow == 1) it.slow_since = now;
  if (it.state == health::healthy && it.slow >= settings_->consecutive_failures &&
      at_pace_.from_another_since(index, it.slow_since))
    eject(index, cause::slowness, now);
}

void ejection::failed(std::size_t index, time_point started, time_point now) {
  entry& it = everyone_[index];
  it.outcomes.count(false, now);
  ++it.failures;
  if (it.state == health::probing && it.trial_under_way && started >= it.trial_started) {
    eject(index, cause::failed_trial, now);
  } else if (it.state == health::healthy) {
    if (it.failures >= settings_->consecutive_failures) {
      eject(index, cause::failures, now);
    } else if (is_outlier(index, now)) {
      eject(index, cause::success_rate, now);
    }
  }
}

void ejection::returned_only_errors(std::size_t index, time_point started, time_point now) {
  if (everyone_[index].state == health::healthy) return eject(index, cause::application_errors, now);
  abandoned(index, started, now);
}

void ejection::abandoned(std::size_t index, time_point started, time_point now) {
  const entry& it = everyone_[index];
  if (it.state == health::probing && it.trial_under_way && started >= it.trial_started)
    eject(index, cause::failed_trial, now);
}

void ejection::turn(std::size_t index, time_point now) {
  entry& it = everyone_[index];
  if (it.state != health::ejected || now < until(index)) return;
  it.state = health::probing;
  it.trial_under_way = false;
  ++changes_;
}

bool ejection::bars_unhealthy(std::size_t index) const {
  if (ignored()) return false;
  return everyone_[index].state == health::ejected || everyone_[index].trial_under_way;
}

time_point ejection::next_turn(time_point now) const {
  if (out_ == 0) return never;
  time_point next = never;
  for (std::size_t i = 0; i < everyone_.size(); ++i)
    if (everyone_[i].state == health::ejected && until(i) > now) next = std::min(next, until(i));
  return next;
}

// Its peers' mean and deviation without itself: with three replicas, an outlier that is part of its own
// yardstick can never be 1.9 sigmas away from it.
bool ejection::is_outlier(std::size_t index, time_point now) {
  entry& it = everyone_[index];
  if (it.outcomes.requests() < settings_->success_rate_request_volume ||
      it.outcomes.rate() >= settings_->min_success_rate)
    return false;
  double sum = 0;
  double squares = 0;
  double peers = 0;
  for (std::size_t i = 0; i < everyone_.size(); ++i) {
    entry& peer = everyone_[i];
    if (i == index || !peer.present) continue;
    peer.outcomes.turn(now);
    if (peer.outcomes.requests() < settings_->success_rate_request_volume) continue;
    const double rate = peer.outcomes.rate();
    sum += rate;
    squares += rate * rate;
    ++peers;
  }
  if (peers == 0) return false;
  const double mean = sum / peers;
  const double sigma = std::sqrt(std::max(squares / peers - mean * mean, 0.));
  return it.outcomes.rate() < mean - settings_->success_rate_stdev_factor * std::max(sigma, sigma_min);
}

void ejection::eject(std::size_t index, cause why, time_point now) {
  entry& it = everyone_[index];
  const bool again = it.until != time_point{} && now - it.until < settings_->max_ejection_time;
  it.level = again ? it.level + 1 : 0;
  out_ += it.state == health::healthy;
  it.state = health::ejected;
  it.trial_under_way = false;
  it.failures = it.slow = 0;
  ++ejections_;
  ++changes_;
  const double doubled = to_seconds(settings_->base_ejection_time) * std::exp2(std::min(it.level, 20u));
  const double unit = static_cast<double>(mix(salt_ ^ mix(index * 64 + it.level)) >> 11) * 0x1.0p-53;
  const double jittered =
      std::min(doubled, to_seconds(settings_->max_ejection_time)) * (1 + settings_->jitter * (2 * unit - 1));
  it.until = now + from_seconds(jittered);
  switch (why) {
    case cause::failures:
      it.why = "too many failures in a row";
      break;
    case cause::success_rate:
      it.why = "succeeds far less often than its peers";
      break;
    case cause::application_errors:
      it.why = "returns only errors while other replicas succeed";
      break;
    case cause::slowness:
      it.why = "many times slower than its peers";
      break;
    case cause::failed_trial:
      it.why = "the call that tried it again failed";
      break;
  }
}

}  // namespace troupe::balancing
