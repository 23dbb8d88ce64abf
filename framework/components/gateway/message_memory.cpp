#include "gateway/message_memory.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "gateway/awaitables.hpp"

namespace troupe::gateway {

error buffers_full_error(std::size_t bytes, const char* consequence) {
  return {code::resource_exhausted,
          "the gateway cannot buffer " + std::to_string(bytes) + " more bytes for this client; " +
              consequence + ". Make fewer large calls at once, or raise gateway.max_buffer_bytes"};
}

result<void> reserve(permit& memory, std::size_t bytes, const char* consequence) {
  if (!memory.try_resize(counted_bytes(bytes))) return buffers_full_error(bytes, consequence);
  return {};
}

// It never shrinks, because the responses of hedged attempts can arrive at the same time.
result<void> reserve_response(permit& memory, std::size_t message_bytes) {
  return reserve(memory, std::max(memory.size(), 2 * message_bytes), response_dropped);
}

task<result<raw_response>> send_within(memory_ptr memory, call<capnp::AnyPointer> unsent_call) {
  // The router calls `admit` on its own event loop, and only before it completes the call.
  const auto status = std::make_shared<result<void>>();
  auto admit = [status, weak_memory = std::weak_ptr(memory)](std::size_t bytes) {
    const auto locked = weak_memory.lock();
    return *status = locked ? reserve_response(*locked, bytes) : buffers_full_error(bytes, response_dropped);
  };
  cancellable_call sending(std::move(unsent_call).limit_memory(admit));
  auto outcome = co_await sending;
  if (outcome) *status = reserve_response(*memory, outcome.message_bytes());
  if (!*status) co_return status->error();
  co_return std::move(outcome);
}

}  // namespace troupe::gateway
