#include "admission/service_load.hpp"

#include <algorithm>

#include "base/rpc/freshness.hpp"

namespace troupe::admission {

namespace {
constexpr double min_long_wait_seconds = 2, min_long_wait_ratio = 10;
}

void service_load::add_methods(std::uint32_t count) { methods_.resize(method_count_ = count); }

void service_load::record(const ticket& admitted, const rpc::time_spent& spent, bool failed, time_point now) {
  method_state& method = methods_[admitted.method];
  if (samples_ < rpc::latency_window) ++samples_;
  queue_seconds_ += (to_seconds(spent.queued) - queue_seconds_) / samples_;
  service_seconds_ += (to_seconds(spent.in_handler()) - service_seconds_) / samples_;
  if (!admitted.has_cost) {
    if (method.samples < rpc::latency_window) ++method.samples;
    method.wait_seconds += (to_seconds(spent.suspended) - method.wait_seconds) / method.samples;
    if (method.waits_long || method.wait_seconds >= min_long_wait_seconds) classify(method);
  }
  method.times.record(spent, admitted.concurrency, failed, now, admitted.work);
}

void service_load::classify(method_state& method) {
  const auto is_much_shorter = [&](const method_state& other) {
    return other.samples > 0 && min_long_wait_ratio * other.wait_seconds <= method.wait_seconds;
  };
  const bool waits_long =
      method.wait_seconds >= min_long_wait_seconds && std::ranges::any_of(methods_, is_much_shorter);
  if (waits_long == method.waits_long) return;
  method.waits_long = waits_long;
  long_waits_ += waits_long ? method.load : -method.load;
}

}  // namespace troupe::admission
