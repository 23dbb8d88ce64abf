#include "admission/sample_window.hpp"

#include <algorithm>
#include <numeric>
#include <span>

namespace troupe::admission {

void sample_window::add(duration sample, time_point now) {
  if (now - sample > last_added_ + max_age) added_ = 0;
  samples_[added_++ % capacity] = sample;
  last_added_ = now;
}

std::size_t sample_window::size(time_point now) const {
  return added_ < min_samples || now > last_added_ + max_age ? 0 : std::min(added_, capacity);
}

duration sample_window::mean(time_point now) const {
  const auto valid = std::span(samples_).first(size(now));
  if (valid.empty()) return duration::zero();
  const auto sum = std::accumulate(valid.begin(), valid.end(), duration::zero());
  return (sum - *std::max_element(valid.begin(), valid.end())) / (std::ssize(valid) - 1);
}

duration sample_window::p90(time_point now) const {
  auto copy = samples_;
  const auto valid = std::span(copy).first(size(now));
  if (valid.empty()) return duration::zero();
  const auto position = valid.begin() + (std::ssize(valid) - 1) * 9 / 10;
  std::nth_element(valid.begin(), position, valid.end());
  return *position;
}

}  // namespace troupe::admission
