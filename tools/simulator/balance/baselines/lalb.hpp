// brpc's locality-aware load balancing ("la"): weighted random selection that favors low latency.
//
// A server's base weight is its throughput divided by its latency, both measured over its last 128 responses.
// A faster server therefore gains traffic until it is as slow as the others. Because that window reacts
// slowly, the weight also drops immediately if the requests in flight are older, on average, than the mean
// latency: weight = base weight * latency / mean age.
//
// Source: brpc, docs/en/lalb.md and src/brpc/policy/locality_aware_load_balancer.{h,cpp}. brpc selects a
// server in O(log n) with a tree. This version scans linearly, because a request may be restricted to a
// subset of the servers.
#pragma once

#include <memory>

#include "../policy.hpp"

namespace troupe::simulator {

std::unique_ptr<policy> make_lalb(const policy_context& context, std::uint64_t seed);

}  // namespace troupe::simulator
