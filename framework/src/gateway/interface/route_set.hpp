// What is answered at one port of a gateway.
#pragma once

#include <cstdint>

namespace troupe::gateway {

enum class route_set : std::uint8_t {
  calls,       // and what monitors ask, to whoever calls the gateway by its name
  monitoring,  // that alone, to everybody
  rpc,         // calls by Cap'n Proto RPC
};

}  // namespace troupe::gateway
