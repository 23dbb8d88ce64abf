// A unary call whose parameters and response are charged to the client's memory budget.
//
// The size of a response is unknown until it starts to arrive. If the response does not fit in the budget, it
// is dropped. A read-only call with small parameters then waits for enough memory and is retried. Any other
// call fails.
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

/// A unary call whose parameters and response count against the client's memory budget. Must be used only on
/// the gateway's thread, and must outlive the promises that it returns. Destroying such a promise cancels the
/// call.
class buffered_call {
 public:
  using raw_response = response<capnp::AnyPointer>;
  using outcome = result<raw_response>;
  struct request {
    /// Builds the outgoing call, and is invoked again for a retry. The closure should own the call's
    /// parameters, so that they are freed as soon as no retry is possible.
    std::function<call<capnp::AnyPointer>()> build;
    std::size_t params_bytes;
    rpc::idempotency idempotency;
    duration timeout;  // for the whole call, including waits for memory
  };

  /// Prepares the call described by `spec`. Its parameters and response are charged to the client's memory
  /// budget through `memory`. The response stays charged until the caller releases `memory`.
  buffered_call(request spec, std::shared_ptr<reservation> memory, kj::Timer& timer)
      : spec_(std::move(spec)),
        memory_(std::move(memory)),
        timer_(timer),
        deadline_(time_of(timer) + spec_.timeout) {}

  /// Sends the call and resolves to its response. Reserves twice the size of the response in the client's
  /// memory budget, because the gateway then encodes or copies the response. If the memory is not available,
  /// fails with `resource_exhausted` and a message that states whether the call was executed.
  kj::Promise<outcome> run();
  /// Waits until `bytes` are available and retries the call, or fails if the call cannot be retried. Call
  /// this after dropping a response whose encoded size, `bytes`, did not fit in the budget.
  kj::Promise<outcome> retry_with_memory(std::size_t bytes);

 private:
  kj::Promise<outcome> send(duration timeout, std::size_t reserved_bytes);

  request spec_;
  const std::shared_ptr<reservation> memory_;
  kj::Timer& timer_;
  const time_point deadline_;
};

}  // namespace troupe::gateway
