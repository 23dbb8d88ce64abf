// Builds the data for `troupe explain`: the terms of each replica's score, and the reason if a replica is
// excluded.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/time.hpp>

#include "balancing/options.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/stats/service_stats.hpp"
#include "balancing/stats/traffic_share.hpp"

namespace troupe::balancing {

/// Returns the load-balancing score and state of each replica, best first. `group` selects the RPC methods
/// (normally just one) whose statistics are used. `stats` is a copy because bringing the statistics up to
/// date can end ejections, and this function must have no side effects.
std::vector<candidate> explain(const options& settings, const replica_table& table, service_stats stats,
                               const traffic_share& shares, std::uint32_t group, time_point now);

}  // namespace troupe::balancing
