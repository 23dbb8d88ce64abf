// Oracle policies, which read the true state of the simulated servers. They are the reference against which
// realistic policies are measured.
//
// `rif_oracle` knows each server's requests in flight (RIF) but not its speed, so it shows what balancing on
// load alone can achieve. `oracle` also knows speed and network latency, and picks the server with the lowest
// expected response time. It does not know how much work an individual request needs. Both are greedy, so
// neither is optimal.
#pragma once

#include <memory>

#include "../policy.hpp"

namespace troupe::simulator {

/// Creates a policy that picks the server with the fewest requests in flight per worker. REQUIRES:
/// `context.oracle` is not null.
std::unique_ptr<policy> make_rif_oracle(const policy_context& context, std::uint64_t seed);
/// Creates a policy that knows each server's true state and picks the lowest expected response time:
///   mean work / speed * max(1, (requests in flight + 1) / workers) + round-trip time
/// REQUIRES: `context.oracle` is not null.
std::unique_ptr<policy> make_oracle(const policy_context& context, std::uint64_t seed);

}  // namespace troupe::simulator
