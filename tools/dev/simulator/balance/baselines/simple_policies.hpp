// Policies that need no latency or load measurements: random, round robin and least loaded.
//
// `least_loaded` scans all servers, like nginx's least_conn and HAProxy's leastconn. `p2c_least` compares two
// random servers, like Envoy's LEAST_REQUEST with equal weights and tower's PendingRequests (Mitzenmacher
// 2001, "The Power of Two Choices in Randomized Load Balancing"). Both count only this router's requests in
// flight.
#pragma once

#include <memory>

#include "../policy.hpp"

namespace troupe::simulator {

std::unique_ptr<policy> make_random(const policy_context& context, std::uint64_t seed);
std::unique_ptr<policy> make_round_robin(const policy_context& context, std::uint64_t seed);
std::unique_ptr<policy> make_least_loaded(const policy_context& context, std::uint64_t seed);
std::unique_ptr<policy> make_p2c_least(const policy_context& context, std::uint64_t seed);

}  // namespace troupe::simulator
