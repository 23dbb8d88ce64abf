// Tells of each replica of a service what its score is made of, and why it is not picked: explanation.hpp's
// candidates, from what this module keeps.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/options.hpp>
#include <troupe/base/time.hpp>

#include "balancing/replica_table.hpp"
#include "balancing/stats/service_stats.hpp"
#include "balancing/stats/traffic_share.hpp"

namespace troupe::balancing {

/// Best first, for the methods of one group. `known` is a copy: a look may turn ejected into probing, and not
/// for being explained.
std::vector<candidate> explain(const options& settings, const replica_table& everyone, service_stats known,
                               const traffic_share& shares, std::uint32_t group, time_point now);

}  // namespace troupe::balancing
