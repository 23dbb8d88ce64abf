// The handle through which a gateway protocol (HTTP or Cap'n Proto RPC) applies the gateway's connection and
// memory limits to one client connection, and related helpers.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "gateway/connection_table.hpp"
#include "gateway/memory_budget.hpp"
#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

inline kj::Duration to_kj(duration interval) { return to_micros(interval) * kj::MICROSECONDS; }

inline time_point time_of(const kj::Timer& timer) {
  return time_point(duration((timer.now() - kj::origin<kj::TimePoint>()) / kj::NANOSECONDS));
}

/// A copyable handle to one client connection's entry in the connection table and to the memory budget. It
/// may outlive the connection, and must be used only on the gateway's thread.
struct client_connection {
  std::shared_ptr<connection_table> table;
  std::shared_ptr<memory_budget> budget;
  kj::Timer& timer;
  connection_id id;
  client_address address;

  /// Marks the connection as having a request in flight until the returned guard is destroyed. Idle
  /// connections are evicted before busy ones.
  auto begin_request() const {
    table->begin_request(id);
    return kj::defer([table = table, &timer = timer, id = id] { table->end_request(id, time_of(timer)); });
  }
  std::shared_ptr<reservation> new_reservation() const {
    return std::make_shared<reservation>(budget, address);
  }
};

/// Waits until `bytes` are reserved in `memory`, which must outlive the promise. Resolves to true on success,
/// or to false if `timeout` elapses first.
inline kj::Promise<bool> wait_for_memory(reservation& memory, std::size_t bytes, kj::Timer& timer,
                                         duration timeout) {
  return from_callback<bool>(
             [&](auto fulfill) { memory.resize_when_available(bytes, [fulfill] { fulfill(true); }); })
      .then([](const std::shared_ptr<bool>&) { return true; })
      .exclusiveJoin(timer.afterDelay(to_kj(timeout)).then([&memory] {
        memory.resize(0);
        return false;
      }));
}

/// Returns the error for data that does not fit in the memory budget. `consequence` describes what happened
/// to the call.
inline error buffers_full_error(std::size_t bytes, const std::string& consequence) {
  return {code::resource_exhausted, "the gateway cannot buffer " + std::to_string(bytes) + " more bytes; " +
                                        consequence +
                                        ". Make fewer large calls at once, or raise "
                                        "gateway.max_buffer_bytes_per_address and gateway.max_buffer_bytes"};
}

}  // namespace troupe::gateway
