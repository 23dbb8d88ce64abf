#include "gateway/message_memory.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "gateway/cancellable_call.hpp"

namespace troupe::gateway {

// It never shrinks, because the responses of hedged attempts can arrive at the same time.
result<void> reserve_response(runtime::permit& memory, std::size_t message_bytes) {
  return http::reserve(memory, std::max(memory.size(), 2 * message_bytes), http::response_dropped);
}

task<result<raw_response>> send_within(http::memory_ptr memory, call<capnp::AnyPointer> unsent_call) {
  // The router calls `admit` on its own event loop, and only before it completes the call.
  const auto status = std::make_shared<result<void>>();
  auto admit = [status, weak_memory = std::weak_ptr(memory)](std::size_t bytes) {
    const auto locked = weak_memory.lock();
    return *status = locked ? reserve_response(*locked, bytes)
                            : http::buffers_full_error(bytes, http::response_dropped);
  };
  cancellable_call sending(std::move(unsent_call).limit_memory(admit));
  auto outcome = co_await sending;
  if (outcome) *status = reserve_response(*memory, outcome.message_bytes());
  if (!*status) co_return status->error();
  co_return std::move(outcome);
}

}  // namespace troupe::gateway
