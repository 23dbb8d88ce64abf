#include "admission/service_lifecycle.hpp"

#include <algorithm>

namespace troupe::admission {

namespace {

// The backoff is reset if the service ran for longer than this before it crashed.
constexpr duration backoff_reset_uptime = 10s;

}  // namespace

void service_lifecycle::on_launch(time_point now) {
  launched_at_ = now;
  restart_at_ = never;
  if (phase_ != phase::starting) phase_ = phase::serving;
}

void service_lifecycle::on_ready() {
  if (phase_ == phase::starting) phase_ = phase::serving;
}

duration service_lifecycle::on_crash(time_point now) {
  if (now - launched_at_ > backoff_reset_uptime) consecutive_crashes_ = 0;
  const auto delay = restart_delay(consecutive_crashes_++);
  ++restarts_;
  phase_ = phase::waiting_to_restart;
  restart_at_ = now + delay;
  return delay;
}

void service_lifecycle::on_stop() {
  phase_ = phase::stopped;
  restart_at_ = never;
}

duration restart_delay(std::uint32_t previous_crashes) {
  constexpr duration min_delay = 100ms;
  constexpr duration max_delay = 10s;
  return std::min(min_delay * (1 << std::min(previous_crashes, 7u)), max_delay);
}

}  // namespace troupe::admission
