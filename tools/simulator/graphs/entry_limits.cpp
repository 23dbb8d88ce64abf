#include "entry_limits.hpp"

#include <algorithm>
#include <map>

namespace troupe::simulator {

namespace {

// These constants come from the published TopFull implementation.
constexpr duration adjustment_interval = 1s;
constexpr double overload_utilization = .8;
constexpr double max_rate_step = .5;
constexpr double min_rate_limit = 10;  // requests per second

// Parameters of `rate_step`, the formula that replaces TopFull's neural network. Of 24 combinations tried,
// this one gave the highest goodput in the built-in scenarios.
// Latency is high if its p95 exceeds this fraction of the deadline.
constexpr double high_latency_fraction = .5;
constexpr double rate_increase = .1;
constexpr double rate_decrease = .02;
constexpr double burst_seconds = .2;

/// Returns the fraction by which to change a rate limit. This formula replaces the learned controller of the
/// TopFull paper. If latency is high, the rate drops to just below the goodput. Otherwise the rate grows,
/// more slowly as latency rises. `goodput` is a fraction of the rate, and `latency` is a fraction of the
/// deadline.
double rate_step(double goodput, double latency) {
  if (latency <= high_latency_fraction) return rate_increase * (1 - latency / high_latency_fraction);
  return std::max(std::min(goodput, 1.) - 1 - rate_decrease, -max_rate_step);
}

}  // namespace

entry_limits::entry_limits(const graph_scenario& graph)
    : graph_(graph), entry_counts_(graph.services.size()), busy_time_(graph.services.size()) {
  for (const auto& entry : graph.entries) {
    auto& reachable = entries_.emplace_back().services;
    reachable.insert(entry.service);
    // Services are sorted topologically, so one pass finds all that are reachable.
    for (auto index = entry.service; index < graph.services.size(); ++index) {
      if (!reachable.contains(index)) continue;
      ++entry_counts_[index];
      for (const auto& callees : graph.services[index].steps)
        reachable.insert(callees.begin(), callees.end());
    }
  }
}

bool entry_limits::admit(std::uint32_t entry, time_point now) {
  if (now - last_adjusted_ >= adjustment_interval) {
    adjust_limits(to_seconds(now - last_adjusted_));
    last_adjusted_ = now;
  }
  auto& bucket = entries_[entry];
  ++bucket.arrivals;
  if (!bucket.limit) return true;
  bucket.tokens = std::min(bucket.tokens + *bucket.limit * to_seconds(now - bucket.refilled_at),
                           1 + *bucket.limit * burst_seconds);
  bucket.refilled_at = now;
  if (bucket.tokens < 1) return false;
  --bucket.tokens;
  return true;
}

void entry_limits::record_outcome(std::uint32_t entry, duration latency, bool succeeded) {
  entries_[entry].successes += succeeded;
  entries_[entry].latencies.push_back(latency);
}

void entry_limits::adjust_limits(double seconds) {
  std::map<std::optional<service_index>, std::vector<entry_state*>> by_bottleneck;
  for (auto& entry : entries_) by_bottleneck[bottleneck_of(entry, seconds)].push_back(&entry);
  for (const auto& [bottleneck, group] : by_bottleneck) {
    // If no service that these entry points use is overloaded, utilization is at most 80%, so their rates can
    // safely grow by 25%.
    const double step = bottleneck ? adjustment_for(group, seconds) : 1 / overload_utilization - 1;
    for (auto* entry : group) {
      entry->limit = std::max(entry->rate(seconds) * (1 + step), min_rate_limit);
      if (*entry->limit > entry->arrivals / seconds) entry->limit.reset();
      entry->arrivals = entry->successes = 0;
      entry->latencies.clear();
    }
  }
  std::fill(busy_time_.begin(), busy_time_.end(), duration{0});
}

std::optional<service_index> entry_limits::bottleneck_of(const entry_state& entry, double seconds) const {
  std::optional<service_index> bottleneck;
  for (const auto index : entry.services) {
    const auto& service = graph_.services[index];
    const bool is_overloaded =
        to_seconds(busy_time_[index]) > overload_utilization * seconds * service.replicas * service.workers;
    if (is_overloaded && (!bottleneck || entry_counts_[index] < entry_counts_[*bottleneck]))
      bottleneck = index;
  }
  return bottleneck;
}

double entry_limits::adjustment_for(const std::vector<entry_state*>& group, double seconds) const {
  double rate = 0, goodput = 0;
  duration latency{0};
  for (auto* entry : group) {
    rate += entry->rate(seconds);
    goodput += entry->successes / seconds;
    if (entry->latencies.empty()) continue;
    std::sort(entry->latencies.begin(), entry->latencies.end());
    latency = std::max(latency, entry->latencies[entry->latencies.size() * 95 / 100]);
  }
  return rate > 0 ? rate_step(goodput / rate, to_seconds(latency) / to_seconds(graph_.deadline)) : 0;
}

}  // namespace troupe::simulator
