// Fan-out: sends several calls concurrently and resumes the handler when all of them have completed.
//
//   std::vector<troupe::call<Shard::QueryResults>> calls;
//   for (auto& shard : shards) calls.push_back(shard.query(ctx, words));
//   for (auto& reply : co_await when_all(std::move(calls))) ...  // in the order of `calls`
//
//   auto [stock, price] = co_await when_all(inventory.stock(ctx, item), prices.price(ctx, item));
//
// Each call succeeds or fails on its own, and a failure does not cancel the others. The wait lasts as long as
// the slowest call; bound it with `call::timeout`.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>

namespace troupe {

namespace internal {

/// The responses collected so far, and the number still outstanding.
template <class Slots>
struct gather_state {
  Slots responses;
  std::size_t outstanding = 0;
};

template <class Slots>
using gather_state_ptr = std::shared_ptr<await_state<gather_state<Slots>>>;

/// Stores `reply` in `slot`, and resumes the handler if no other response is outstanding.
/// REQUIRES: the handler has not been destroyed.
template <class Slots, class Response>
void store_response(await_state<gather_state<Slots>>& state, std::optional<Response>& slot, Response reply) {
  slot.emplace(std::move(reply));
  if (--state.value.outstanding == 0) state.resume();
}

/// The common part of the `when_all` awaiters. `Start` is a callable that sends all calls; its argument is
/// the shared state that collects their responses.
template <class Slots, class Start>
class gather_awaiter : public resumable<gather_state<Slots>> {
 public:
  gather_awaiter(Slots empty_slots, std::size_t count, Start start)
      : resumable<gather_state<Slots>>({std::move(empty_slots), count}), start_(std::move(start)) {}

  bool await_ready() const noexcept { return this->await_state_->value.outstanding == 0; }
  bool await_suspend(std::coroutine_handle<> handler) {
    const auto state = this->await_state_;
    start_(state);
    // Mark the handler as suspended only after all calls were sent. Otherwise, a call that completes
    // synchronously could resume the handler from inside this function.
    if (state->value.outstanding == 0) return false;
    state->suspend(handler);
    return true;
  }

 private:
  Start start_;
};

}  // namespace internal

/// Returns an awaitable that sends all `calls` and yields a vector of their responses, in the same order.
/// REQUIRES: awaited in a handler.
template <class Results, class Response>
auto when_all(std::vector<call<Results, Response>> calls) {
  using slots = std::vector<std::optional<Response>>;
  const auto count = calls.size();
  auto start = [calls = std::move(calls)](const internal::gather_state_ptr<slots>& state) mutable {
    for (std::size_t i = 0; i < calls.size(); ++i)
      std::move(calls[i]).then([state, i](Response reply) {
        if (state->is_awaited())
          internal::store_response(*state, state->value.responses[i], std::move(reply));
      });
  };
  using base = internal::gather_awaiter<slots, decltype(start)>;
  struct awaiter : base {
    using base::base;
    std::vector<Response> await_resume() {
      std::vector<Response> replies;
      auto& filled = this->await_state_->value.responses;
      replies.reserve(filled.size());
      for (auto& slot : filled) replies.push_back(std::move(*slot));
      return replies;
    }
  };
  return awaiter(slots(count), count, std::move(start));
}

/// An overload for calls of different types. The awaitable yields a tuple of their responses.
template <class... Results, class... Responses>
auto when_all(call<Results, Responses>... calls) {
  using slots = std::tuple<std::optional<Responses>...>;
  auto start =
      [calls = std::make_tuple(std::move(calls)...)](const internal::gather_state_ptr<slots>& state) mutable {
        const auto start_call = [&]<std::size_t I>(std::integral_constant<std::size_t, I>) {
          std::move(std::get<I>(calls)).then([state](auto reply) {
            if (state->is_awaited())
              internal::store_response(*state, std::get<I>(state->value.responses), std::move(reply));
          });
        };
        [&]<std::size_t... I>(std::index_sequence<I...>) {
          (start_call(std::integral_constant<std::size_t, I>{}), ...);
        }
        (std::index_sequence_for<Results...>{});
      };
  using base = internal::gather_awaiter<slots, decltype(start)>;
  struct awaiter : base {
    using base::base;
    std::tuple<Responses...> await_resume() {
      return std::apply([](auto&... slot) { return std::tuple<Responses...>(std::move(*slot)...); },
                        this->await_state_->value.responses);
    }
  };
  return awaiter(slots(), sizeof...(Results), std::move(start));
}

}  // namespace troupe
