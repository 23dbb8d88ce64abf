// C3 adaptive replica selection: cubic replica ranking plus CUBIC-style rate control per replica.
//
// A replica's score is its network time plus its service time multiplied by the cube of its estimated queue
// length. The estimate assumes that every client has as many requests in flight there as this one
// (concurrency compensation). A request goes to the best-ranked replica whose rate limiter has a token. If no
// replica has a token, the request waits.
//
// Source: Suresh, Canini, Schmid, Feldmann, "C3: Cutting Tail Latency in Cloud Data Stores via Adaptive
// Replica Selection", NSDI 2015, sections 3.1 (ranking) and 3.2 (rate control, algorithms 1 and 2). Constants
// that the paper omits come from the authors' simulator, absim (github.com/lalithsuresh/absim,
// simulations/client.py).
#pragma once

#include <memory>

#include "../policy.hpp"

namespace troupe::simulator {

/// Moving averages of the load that a replica reported in its recent responses.
struct c3_feedback {
  double queue_length = 0;  // requests queued or executing, excluding the one that carried the report
  double service_time = 0;  // service time in seconds
  double network_time = 0;  // round-trip time minus service time, in seconds
};

/// Returns a replica's score in seconds; lower is better. `in_flight` is the number of requests that this
/// client has in flight at the replica, and `clients` is the total number of clients of the service.
double c3_score(const c3_feedback& feedback, double in_flight, double clients);

/// Evaluates the cubic growth curve. Returns the sending rate, in requests per 20 ms, at time `elapsed` after
/// the rate was decreased from `rate_before_decrease`.
double c3_cubic_rate(duration elapsed, double rate_before_decrease);

/// Creates C3 as published, with both ranking and rate control.
std::unique_ptr<policy> make_c3(const policy_context& context, std::uint64_t seed);
/// Creates C3 with ranking only, to measure the ranking apart from rate control. Full C3 initially allows 10
/// requests per 20 ms per server. If a router needs more than that from the start, C3 keeps lowering the
/// limit, because responses never arrive faster than requests are sent.
std::unique_ptr<policy> make_c3_ranking(const policy_context& context, std::uint64_t seed);

}  // namespace troupe::simulator
