// Tests `await_state`, which a suspended handler shares with the callback that will resume it.
#include <memory>
#include <optional>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/detail/api/await_state.hpp>

using namespace troupe;
using detail::await_state;
using detail::resumable;

namespace {

using state_ptr = std::shared_ptr<await_state<std::optional<int>>>;

/// An awaiter that exposes its shared state, so that the test can resume the handler.
struct exposing_awaiter : resumable<std::optional<int>> {
  explicit exposing_awaiter(state_ptr& out_state) : exposed_state(out_state) {}
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> handler) {
    await_state_->suspend(handler);
    exposed_state = await_state_;
  }
  int await_resume() { return *await_state_->value; }

  state_ptr& exposed_state;
};

task<> await_value(state_ptr& state, int& received) { received = co_await exposing_awaiter(state); }

}  // namespace

TEST_CASE("a handler is resumed once with the value stored in its await state") {
  state_ptr state;
  int received = 0;
  auto handler_task = await_value(state, received);
  handler_task.start([](void*) {}, nullptr);
  REQUIRE(state);
  CHECK(state->is_awaited());
  state->value = 7;
  state->resume();
  CHECK(received == 7);
  CHECK(handler_task.done());
  state->resume();  // has no effect, because the handler has finished
  CHECK_FALSE(state->is_awaited());
}

TEST_CASE("a destroyed handler is not resumed") {
  state_ptr state;
  int received = 0;
  {
    auto handler_task = await_value(state, received);
    handler_task.start([](void*) {}, nullptr);
  }
  REQUIRE(state);
  CHECK_FALSE(state->is_awaited());
  state->resume();
  CHECK(received == 0);
}

TEST_CASE("resuming has no effect before the handler has suspended") {
  await_state<int> state(5);
  state.resume();
  CHECK(state.is_awaited());
}

TEST_CASE("an abandoned await state releases its value to break reference cycles") {
  const auto payload = std::make_shared<int>(1);
  auto state = std::make_shared<await_state<std::shared_ptr<int>>>(payload);
  CHECK(payload.use_count() == 2);
  state->abandon();
  CHECK(payload.use_count() == 1);
}
