// Identifies the set of routes that a gateway port serves.
#pragma once

#include <cstdint>

namespace troupe::gateway {

enum class route_set : std::uint8_t {
  calls,       // HTTP and gRPC calls, the dashboard, the admin API, health checks and metrics
  monitoring,  // only health checks and metrics, without authentication
  rpc,         // calls over Cap'n Proto RPC
};

}  // namespace troupe::gateway
