#include "adaptive_limit.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::attach {

namespace {

constexpr std::uint32_t calls_per_window = 10;
constexpr double no_limit = 0;

}  // namespace

void adaptive_limit::on_finish(ticket call, std::optional<duration> latency, duration timeout) {
  --in_flight_;
  if (call.generation != generation_) return;
  // Only a call that has started at the limit shows its effect.
  if (call.in_flight < .9 * limit_) {
    if (++calls_below_limit_ > 2 * limit_ + calls_per_window) end_window(no_limit);
    return;
  }
  calls_below_limit_ = 0;
  const sample finished{static_cast<double>(call.in_flight), to_seconds(latency.value_or(0s) + 1us),
                        to_seconds(timeout)};
  if (latency && (!fastest_ || finished.latency < fastest_->latency)) fastest_ = finished;
  if (++window_size_ < calls_per_window) return;
  end_window(!fastest_ ? recover() : limit_ == 0 ? watch(*fastest_) : adjust(*fastest_));
}

void adaptive_limit::end_window(double next_limit) {
  const auto previous = std::exchange(limit_, static_cast<std::uint32_t>(std::lround(next_limit)));
  if (limit_ != previous) ++generation_;
  window_size_ = calls_below_limit_ = 0;
  fastest_.reset();
}

double adaptive_limit::target_latency(const sample& fastest) const {
  return std::max(1.5 * base_->latency, fastest.timeout / 8);
}

double adaptive_limit::recover() const {
  // Either the queue is so long that all calls time out, or the calls fail for a reason that no limit can
  // remove.
  return base_ && in_flight_ > std::max<double>(4 * base_->in_flight, calls_per_window) ? 2 * base_->in_flight
                                                                                        : 2. * limit_;
}

double adaptive_limit::watch(const sample& fastest) {
  // A queue adds latency, but does not lower the throughput.
  if (!base_ || fastest.latency <= std::max(base_->latency, fastest.timeout / 10) ||
      fastest.throughput() < base_->throughput() / 2)
    base_ = fastest;
  const bool has_queue =
      fastest.latency >= 4. / 3 * target_latency(fastest) && fastest.in_flight >= 1.5 * base_->in_flight;
  return has_queue ? adjust(fastest) : no_limit;
}

double adaptive_limit::adjust(const sample& fastest) {
  // The base may include some queueing. Lowering it ends in a cut that does not help, which measures it
  // again.
  base_->latency = std::min(.9 * base_->latency, fastest.latency);
  const double in_flight = fastest.in_flight;
  const bool has_cut = before_cut_ && in_flight <= .75 * before_cut_->in_flight;
  if (in_flight <= 1 || (has_cut && fastest.latency > .9 * before_cut_->latency)) base_ = fastest;
  const double ratio = target_latency(fastest) / fastest.latency;
  if (ratio >= 1) {
    before_cut_.reset();
    return std::max(limit_ + 1., in_flight * std::min(ratio, 2.));
  }
  if (!before_cut_ || has_cut) before_cut_ = fastest;
  return std::clamp(in_flight * ratio, in_flight / 2, in_flight - 1);
}

}  // namespace troupe::attach
