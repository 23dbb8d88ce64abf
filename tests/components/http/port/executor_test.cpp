// Tests that a port's coroutines share the event loop.
#include "http/port/executor.hpp"

#include <future>
#include <memory>

#include <doctest/doctest.h>

#include "runtime/actor_runtime.hpp"

namespace troupe::http::executor_test {

task<> spin(executor& tasks, const bool& should_stop) {
  while (!should_stop) co_await tasks.yield_if_busy(executor::lane::authenticated);
}

TEST_CASE("a coroutine that always has work does not starve the event loop") {
  runtime::actor_runtime engine;
  std::unique_ptr<executor> tasks;
  bool should_stop = false;
  std::promise<void> started, stopped;
  engine.loop().post([&] {
    tasks = std::make_unique<executor>(engine.loop(), engine.make_run_queue(&engine.loop()), log_function());
    tasks->spawn(spin(*tasks, should_stop));
    started.set_value();
  });
  started.get_future().wait();
  engine.loop().post([&] {
    should_stop = true;
    tasks = nullptr;
    stopped.set_value();
  });
  CHECK(stopped.get_future().wait_for(20s) == std::future_status::ready);
}

}  // namespace troupe::http::executor_test
