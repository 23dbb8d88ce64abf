// Rate limiting at the entry points only, modeled on Park et al., "TopFull" (SIGCOMM 2024). Each entry point
// has a token bucket, and a central controller that sees all services sets the rates.
//
// The following matches the published implementation:
// - The controller adjusts the rates once per second, by at most 50%.
// - A service is overloaded if its workers are more than 80% utilized.
// - An entry point's bottleneck is the overloaded service on its path that the fewest entry points use.
// - The adjustment depends on the ratio of goodput to rate, and on the highest latency.
//
// There are two differences. TopFull chooses the adjustment with a neural network trained by reinforcement
// learning, whereas this model uses a formula with the same two inputs. This model also adjusts all
// bottlenecks at once, whereas TopFull handles one per cluster of related services at a time. All entry
// points have the same priority here.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include <troupe/base/time.hpp>

#include "scenario.hpp"

namespace troupe::simulator {

class entry_limits {
 public:
  /// REQUIRES: `graph` outlives this object.
  explicit entry_limits(const graph_scenario& graph);

  bool admit(std::uint32_t entry, time_point now);
  void record_work(service_index service, duration elapsed) { busy_time_[service] += elapsed; }
  /// Records the outcome of an admitted request.
  void record_outcome(std::uint32_t entry, duration latency, bool succeeded);

 private:
  struct entry_state {
    std::set<service_index> services;
    std::optional<double> limit;  // requests per second; empty if unlimited
    double tokens = 0;
    time_point refilled_at{};
    // The following are reset each time the rate limits are adjusted.
    std::uint32_t arrivals = 0, successes = 0;
    std::vector<duration> latencies;

    double rate(double seconds) const { return limit.value_or(arrivals / seconds); }
  };

  /// Updates all rate limits. `seconds` is the time since the last adjustment.
  void adjust_limits(double seconds);
  std::optional<service_index> bottleneck_of(const entry_state& entry, double seconds) const;
  double adjustment_for(const std::vector<entry_state*>& group, double seconds) const;

  const graph_scenario& graph_;
  std::vector<entry_state> entries_;         // indexed by entry point
  std::vector<std::uint32_t> entry_counts_;  // for each service, the number of entry points that use it
  std::vector<duration> busy_time_;          // worker time of each service since the last adjustment
  time_point last_adjusted_{};
};

}  // namespace troupe::simulator
