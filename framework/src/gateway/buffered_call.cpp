#include "gateway/buffered_call.hpp"

#include <algorithm>
#include <optional>

#include "gateway/cancellable_call.hpp"
#include "gateway/response_charge.hpp"
#include "os/free_memory.hpp"

namespace troupe::gateway {

kj::Promise<buffered_call::outcome> buffered_call::run() {
  if (!memory_->try_resize(spec_.params_bytes))
    return outcome(buffers_full_error(spec_.params_bytes, "the call was not executed"));
  return send(spec_.timeout, 0);
}

kj::Promise<buffered_call::outcome> buffered_call::send(duration timeout, std::size_t reserved_bytes) {
  struct arrival {
    std::optional<raw_response> response;  // empty if the response was dropped
    std::size_t bytes;
  };
  auto unsent_call = spec_.build();
  if (spec_.idempotency != rpc::idempotency::read_only || spec_.params_bytes > memory_budget::small_bytes)
    spec_.build = nullptr;
  // Reserve memory for the response in the lambdas `admit` and `receive`, which run on the node's event loop
  // as soon as the response arrives. Otherwise responses could pile up outside the memory budget while the
  // gateway's thread is busy.
  const auto charge =
      std::make_shared<response_charge>(memory_, std::max(reserved_bytes, spec_.params_bytes));
  auto receive = [charge](raw_response response) {
    if (!charge->admit(response.message_bytes())) return arrival{std::nullopt, charge->bytes()};
    return arrival{std::move(response), charge->bytes()};
  };
  auto admit = [charge](std::size_t bytes) { return charge->admit(bytes); };
  return cancellable_call(std::move(unsent_call).timeout(timeout).limit_memory(std::move(admit)),
                          std::move(receive))
      .then([this](const std::shared_ptr<arrival>& received) -> kj::Promise<outcome> {
        if (!received->response) return retry_with_memory(received->bytes);
        os::release_free_memory_before_copying(received->response->message_bytes());
        return outcome(*std::move(received->response));
      });
}

kj::Promise<buffered_call::outcome> buffered_call::retry_with_memory(std::size_t bytes) {
  const auto dropped_error = [bytes] { return outcome(response_dropped_error(bytes)); };
  if (!spec_.build) {
    memory_->resize(0);
    return dropped_error();
  }
  return wait_for_memory(*memory_, bytes, timer_, deadline_ - time_of(timer_))
      .then([this, bytes, dropped_error](bool is_granted) -> kj::Promise<outcome> {
        const auto remaining = deadline_ - time_of(timer_);
        if (!is_granted || remaining <= duration::zero()) return dropped_error();
        return send(remaining, bytes);
      });
}

}  // namespace troupe::gateway
