// The handle through which a Cap'n Proto RPC connection applies the gateway's connection and memory limits.
#pragma once

#include <kj/common.h>
#include <kj/timer.h>

#include "actors/clock.hpp"
#include "gateway/client_limits.hpp"
#include "gateway/connection_table.hpp"

namespace troupe::gateway {

/// It is copyable, may outlive the connection, and must be used only on the KJ thread.
struct client_connection {
  connection_table& table;
  client_limits& limits;
  kj::Timer& timer;
  connection_id id;
  client_address address;

  /// Marks the connection as having a request in flight until the returned guard is destroyed. Idle
  /// connections are evicted before busy ones.
  auto begin_request() const {
    table.begin_request(id);
    return kj::defer([&table = table, id = id] { table.end_request(id, runtime::now()); });
  }
};

}  // namespace troupe::gateway
