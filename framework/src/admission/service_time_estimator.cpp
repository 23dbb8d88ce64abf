#include "admission/service_time_estimator.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::admission {

/// Worker seconds since the last turn was over.
double service_time_estimator::waiting_for_next(time_point now) const {
  return now > last_ ? std::min(working_, workers_) * to_seconds(now - last_) : 0;
}

/// Worker seconds of a turn, which may have shared its worker.
double service_time_estimator::share_of(duration worked) const {
  const double share = working_ > workers_ ? static_cast<double>(workers_) / working_ : 1;
  return std::max(to_seconds(worked), 0.) * share;
}

void service_time_estimator::began(duration wait, time_point now) {
  ++serving_;
  resumed(now);
  wait_ += (to_seconds(wait) - wait_) / wait_memory;
}

void service_time_estimator::resumed(time_point now) {
  if (working_++ == 0) last_ = std::max(last_, now);
}

void service_time_estimator::suspended(duration worked, time_point now) {
  before_ += share_of(worked);
  rest(now);
}

void service_time_estimator::ended(duration worked, time_point now) {
  count(share_of(worked) + std::exchange(before_, 0), now);
  abandoned(now);
}

void service_time_estimator::opened(time_point now) {
  count(std::exchange(before_, 0), now);
  serving_ -= serving_ > 0;
}

void service_time_estimator::count(double work, time_point now) {
  if (served_ > 1) work = std::min(work, outlier * spent_ / served_);
  if (served_ < few && work > 0)
    spent_ = std::min(spent_, outlier * work * served_);  // it was the first that were unusual
  const double idle = std::max(to_seconds(now - counted_), 0.);
  const double kept = (1 - 1 / memory) * std::exp(-idle / memory_seconds);
  counted_ = std::max(counted_, now);
  spent_ = spent_ * kept + work;
  served_ = served_ * kept + 1;
}

void service_time_estimator::abandoned(time_point now) {
  serving_ -= serving_ > 0;
  rest(now);
}

void service_time_estimator::rest(time_point now) {
  working_ -= working_ > 0;
  last_ = std::max(last_, now);
}

duration service_time_estimator::service_time(time_point now) const {
  if (served_ <= 0) return duration{0};
  return from_seconds((spent_ + waiting_for_next(now)) / served_);
}

duration service_time_estimator::queue_delay(time_point now) const {
  return from_seconds(wait_ * std::exp(-to_seconds(service_age(now)) / memory_seconds));
}

duration service_time_estimator::service_age(time_point now) const {
  return working_ > 0 || served_ <= 0 ? duration{0} : std::max(now - last_, duration{0});
}

}  // namespace troupe::admission
