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

#include <troupe/client.hpp>
#include <troupe/rpc/idempotency.hpp>
#include <troupe/task.hpp>

#include "gateway/memory_budget.hpp"

namespace troupe::gateway {

using raw_response = response<capnp::AnyPointer>;

/// Waits until `bytes` are reserved in `memory`. Returns false if `timeout` elapses first.
task<bool> wait_for_memory(reservation& memory, std::size_t bytes, duration timeout);

/// Must be used on an `executor`, and must outlive the tasks that it returns. Destroying such a task cancels
/// the call.
class buffered_call {
 public:
  struct request {
    /// Builds the outgoing call, and is invoked again for a retry. The closure should own the call's
    /// parameters, so that they are freed as soon as no retry is possible.
    std::function<call<capnp::AnyPointer>()> build;
    std::size_t params_bytes;
    rpc::idempotency idempotency;
    duration timeout;  // for the whole call, including waits for memory
  };

  /// The response stays charged until the caller releases `memory`.
  buffered_call(request spec, std::shared_ptr<reservation> memory);

  /// Sends the call and returns its response. Reserves twice the size of the response in the client's memory
  /// budget, because the gateway then encodes or copies the response. If the memory is not available, fails
  /// with `resource_exhausted` and a message that states whether the call was executed.
  task<result<raw_response>> run() { return send(0); }
  /// Waits until `bytes` are available and retries the call, or fails if the call cannot be retried. Call
  /// this after dropping a response whose encoded size, `bytes`, did not fit in the budget.
  task<result<raw_response>> retry_with_memory(std::size_t bytes) { return send(bytes); }

 private:
  /// `dropped_bytes` is the memory that the previous response lacked, or 0 for the first attempt.
  task<result<raw_response>> send(std::size_t dropped_bytes);

  request spec_;
  const std::shared_ptr<reservation> memory_;
  const time_point deadline_;
};

}  // namespace troupe::gateway
