// How fast a replica's measured latency becomes stale. The replica and its callers both use it.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

namespace troupe::rpc {

/// Returns e^-x. Under load, measurements are so recent that two terms of the series are exact to 9 digits.
inline double exp_decay(double x) { return std::abs(x) < .001 ? 1 - x * (1 - x / 2) : std::exp(-x); }

/// Latencies are averaged over at least this many requests.
inline constexpr std::uint32_t latency_window = 20;
/// In such an average, one request normally counts as at most this many times the average.
inline constexpr double max_outlier_ratio = 8;

/// Returns the time in seconds for which an average over `samples` requests stays relevant. Callers avoid a
/// slow replica for at least this long before they try it again. Few samples last less long, because the
/// first requests of a process or a connection are unusually slow.
inline double measurement_lifetime(std::uint32_t samples = latency_window) {
  return 3. * std::clamp(samples, 1u, latency_window) / latency_window;
}

/// Returns the weight of a measurement that is `age` seconds old: 1 at first, 0.14 after one `lifetime`, and
/// 0.002 after two. With plain exponential decay, a replica that was 100 times slower would be avoided for
/// seven lifetimes.
inline double freshness(double age, double lifetime) {
  if (age <= 0) return 1;
  const double lifetimes = age / lifetime;
  return exp_decay(lifetimes * (1 + lifetimes));
}

}  // namespace troupe::rpc
