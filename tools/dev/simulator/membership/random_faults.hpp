// Randomized fault injection for the membership simulator: generates a fault schedule from a seed, and
// minimizes a schedule that violates an invariant.
#pragma once

#include <cstdint>
#include <functional>

#include "scenario.hpp"

namespace troupe::simulator {

/// Returns a scenario with 5 to 64 nodes and 3 to 24 faults of any kind. The faults occur within one to five
/// minutes and are followed by a fault-free period.
cluster_scenario random_schedule(std::uint64_t seed);

/// Minimizes a failing scenario by removing faults and nodes, relaxing the network conditions and shortening
/// durations, as long as `fails` still returns true. Faults are removed by delta debugging (Zeller and
/// Hildebrandt). Calls `fails` at most `max_runs` times.
cluster_scenario shrink(cluster_scenario failing, const std::function<bool(const cluster_scenario&)>& fails,
                        int max_runs = 300);

}  // namespace troupe::simulator
