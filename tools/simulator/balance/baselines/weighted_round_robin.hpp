// gRPC's `weighted_round_robin` policy, which weights servers by the load that they report.
//
// weight = qps / (utilization + errors per second / qps * penalty). A weight takes effect after 10 s of
// reports (the blackout period) and expires after 3 min without a report. The schedule is rebuilt every
// second. A server without a weight gets the mean weight. If fewer than two servers have a weight, the policy
// is plain round robin.
//
// Troupe's load reports contain neither qps nor utilization, so both are derived from busy = min(in flight,
// workers). By Little's law, qps = busy / service time, and utilization = busy / workers. The inputs are
// averaged over one second, as CPU utilization would be. A server that reports no load has zero utilization
// and therefore no weight.
//
// Source: gRFC A58, sections "Weight Calculation" and "Earliest Deadline First Scheduler", with its default
// configuration.
#pragma once

#include <memory>

#include "../policy.hpp"

namespace troupe::simulator {

/// Returns a server's weight, or 0 if `qps` or `utilization` is not positive. `error_rate` is the fraction of
/// requests that failed.
double grpc_weight(double qps, double utilization, double error_rate);

std::unique_ptr<policy> make_weighted_round_robin(const policy_context& context, std::uint64_t seed);

}  // namespace troupe::simulator
