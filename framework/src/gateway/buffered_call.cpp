#include "gateway/buffered_call.hpp"

#include <algorithm>

#include <troupe/with_timeout.hpp>

#include "gateway/awaitables.hpp"
#include "gateway/response_charge.hpp"
#include "runtime/clock.hpp"

namespace troupe::gateway {

task<bool> wait_for_memory(reservation& memory, std::size_t bytes, duration timeout) {
  const oneshot<bool> granted;
  memory.resize_when_available(bytes, [granted] { granted.set(true); });
  auto limited = with_timeout(timeout, granted);
  const auto outcome = co_await std::move(limited);
  if (!outcome) memory.resize(0);
  co_return static_cast<bool>(outcome);
}

buffered_call::buffered_call(request spec, std::shared_ptr<reservation> memory)
    : spec_(std::move(spec)), memory_(std::move(memory)), deadline_(runtime::now() + spec_.timeout) {}

task<result<raw_response>> buffered_call::send(std::size_t dropped_bytes) {
  if (dropped_bytes == 0 && !memory_->try_resize(spec_.params_bytes))
    co_return buffers_full_error(spec_.params_bytes, "the call was not executed");
  for (auto timeout = spec_.timeout;;) {
    if (dropped_bytes > 0) {
      if (!spec_.build) co_return response_dropped_error(dropped_bytes);
      const bool is_granted = co_await wait_for_memory(*memory_, dropped_bytes, deadline_ - runtime::now());
      timeout = deadline_ - runtime::now();
      if (!is_granted || timeout <= duration::zero()) co_return response_dropped_error(dropped_bytes);
    }
    const auto charge =
        std::make_shared<response_charge>(memory_, std::max(dropped_bytes, spec_.params_bytes));
    cancellable_call sending(spec_.build().timeout(timeout).limit_memory(
        [charge](std::size_t bytes) { return charge->admit(bytes); }));
    if (spec_.idempotency != rpc::idempotency::read_only || spec_.params_bytes > memory_budget::small_bytes)
      spec_.build = nullptr;
    auto outcome = co_await sending;
    if (charge->admit(outcome.message_bytes())) co_return std::move(outcome);
    dropped_bytes = charge->bytes();
  }
}

}  // namespace troupe::gateway
