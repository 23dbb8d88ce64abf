// The cost of delivering a message to many subscribers, for a Troupe topic and for NATS.
#pragma once

namespace troupe::actors_bench {

/// Prints each server's CPU time for one delivery. Needs `nats-server` on the PATH. Throws
/// `std::runtime_error` if a server cannot start.
void measure_topics();

}  // namespace troupe::actors_bench
