#include "admission/bottleneck.hpp"

#include <algorithm>

#include "admission/overload_state.hpp"

namespace troupe::admission {

duration bottleneck::target() const { return strict_wait(timeout_); }

bool bottleneck::applies_to(request_features features) const {
  return is_on() && samples_ > 0 && std::ranges::includes(features, common_features_);
}

void bottleneck::review(bool is_holding_back, time_point now) {
  if (is_holding_back || (has_limit() && waiting_ > 0)) last_needed_ = now;
  if (now - last_needed_ > std::max(timeout_, overload_hold_time)) is_on_ = false, limit_ = 0;
}

void bottleneck::on_long_wait(std::uint32_t running, time_point now) {
  is_on_ = true, last_needed_ = now;
  if (!has_limit()) limit_ = std::max(1., 1. * running - waiting_);
}

void bottleneck::begin_wait(visit& visitor, request_features features, std::uint32_t running,
                            time_point now) {
  ++visitor.open_waits;
  if (waiting_++ == 0) last_progress_ = now;
  if (now - last_progress_ > target()) on_long_wait(running, now);
  if (waiting_ >= max_waiting_) is_on_ = true, last_needed_ = now;
  // Until there is a limit, `in_flight_` lacks the handlers that have not had to wait.
  visitor.rank = has_limit() ? in_flight_ : std::max(in_flight_, running);
  visitor.working = visitor.rank - std::min(visitor.rank, waiting_);
  learn(features);
}

void bottleneck::end_wait(visit& visitor, duration waited, std::uint32_t running, time_point now) {
  --visitor.open_waits;
  --waiting_;
  last_progress_ = now;
  visitor.waited += waited;
  if (waited > target())
    on_long_wait(running, now);
  else
    max_waiting_ = std::min(max_waiting_ + 1, max_burst);
}

void bottleneck::leave(const visit& visitor, duration latency) {
  const bool was_full = !may_start();
  --in_flight_;
  waiting_ -= visitor.open_waits;
  if (latency <= 0s || !has_limit()) return;
  const double work = to_seconds(std::max<duration>(latency - visitor.waited, 1us));
  const double growth = std::min(2., (work + to_seconds(target())) / (work + to_seconds(visitor.waited)));
  if (visitor.rank == 0) {  // The handler has not waited, so there may be room for more.
    if (was_full && waiting_ == 0) limit_ += growth - 1;
    return;
  }
  const double ideal = std::max({1., 1. * visitor.working, visitor.rank * growth});
  if (visitor.waited <= target() && ideal < limit_) return;
  // One round of handlers moves the limit most of the way, unless the waits are far too long.
  const bool is_urgent = visitor.waited > 2 * target() && ideal < limit_;
  limit_ += (ideal - limit_) / (is_urgent ? std::min(2., limit_) : limit_);
}

void bottleneck::learn(request_features features) {
  constexpr std::uint32_t window = 16;
  constexpr float common_share = .7f;
  samples_ = std::min(samples_ + 1, window);
  const float weight = 1.f / static_cast<float>(samples_);
  for (auto& known : shares_) known.share *= 1 - weight;
  for (const auto feature : features) {
    const auto found = std::ranges::lower_bound(shares_, feature, {}, &feature_share::feature);
    if (found != shares_.end() && found->feature == feature)
      found->share += weight;
    else
      shares_.insert(found, {feature, weight});
  }
  std::erase_if(shares_, [](const auto& known) { return known.share < .5f / window; });
  common_features_.clear();
  for (const auto& known : shares_)
    if (known.share >= common_share) common_features_.push_back(known.feature);
}

}  // namespace troupe::admission
