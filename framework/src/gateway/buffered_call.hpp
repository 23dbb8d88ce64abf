// A unary call whose parameters and response are charged to the client's memory budget.
//
// The size of a response is unknown until it starts to arrive. If it does not fit, it is dropped. A read-only
// call with small parameters then waits for enough memory and runs again. Any other call fails.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include <capnp/any.h>
#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/client.hpp>
#include <troupe/rpc/idempotency.hpp>

#include "gateway/client_connection.hpp"

namespace troupe::gateway {

/// For the gateway's thread only. It must outlive its promises. Dropping a promise cancels the call.
class buffered_call {
 public:
  using raw_response = response<capnp::AnyPointer>;
  using outcome = result<raw_response>;
  struct request {
    /// Builds the call. It is destroyed as soon as it is no longer needed, so it should own the parameters.
    std::function<call<capnp::AnyPointer>()> build;
    std::size_t params_bytes;
    rpc::idempotency idempotency;
    duration timeout;  // for the whole call, including waits for memory
  };

  /// `memory` covers the response for as long as the caller keeps it.
  buffered_call(request spec, std::shared_ptr<reservation> memory, kj::Timer& timer)
      : spec_(std::move(spec)),
        memory_(std::move(memory)),
        timer_(timer),
        deadline_(time_of(timer) + spec_.timeout) {}

  /// Twice the size of the response is reserved, because the caller encodes or copies it.
  /// Errors: resource_exhausted, stating whether the call was executed.
  kj::Promise<outcome> run();
  /// Call this after dropping a response because its encoded form of `bytes` did not fit.
  kj::Promise<outcome> repeat(std::size_t bytes);

 private:
  kj::Promise<outcome> send(duration timeout, std::size_t reserved);

  request spec_;
  const std::shared_ptr<reservation> memory_;
  kj::Timer& timer_;
  const time_point deadline_;
};

}  // namespace troupe::gateway
