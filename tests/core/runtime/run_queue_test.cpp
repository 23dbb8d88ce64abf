// Tests of `run_queue`: how it runs a batch of items, and its timers on an event loop.
#include "runtime/run_queue.hpp"

#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "net/event_loop.hpp"
#include "runtime/clock.hpp"

namespace troupe::runtime::run_queue_test {

struct event_recorder final : run_queue::observer {
  void on_batch() override { events.emplace_back("batch"); }
  void on_exception() override { events.emplace_back("exception"); }
  void on_step() override { events.emplace_back("step"); }

  std::vector<std::string> events;
};

TEST_CASE("a run queue runs only the items that are queued, and continues after an exception") {
  const auto queue = std::make_shared<run_queue>();
  const run_queue::scope queue_scope(queue);
  event_recorder actor;
  queue->run(actor);
  CHECK(actor.events.empty());
  queue->post([] { throw std::runtime_error("a bug"); });
  queue->post([&] { queue->post([&] { actor.events.emplace_back("later"); }); });
  queue->run(actor);
  CHECK(actor.events == std::vector<std::string>{"batch", "exception", "step", "step"});
  actor.events.clear();
  queue->run(actor);
  CHECK(actor.events == std::vector<std::string>{"batch", "later", "step"});
}

TEST_CASE("a timer runs on its run queue when it is due, and extreme delays do not overflow") {
  net::event_loop loop;
  const auto queue = run_queue::make(loop);
  const run_queue::scope queue_scope(queue);
  std::vector<duration> fired;
  const auto start_time = now();
  for (const auto delay : {duration::max(), duration::max() / 2, duration(20ms), duration::min()})
    queue->timers().add(delay, [&, delay] {
      CHECK(run_queue::current() == queue);
      CHECK(now() - start_time >= delay);
      fired.push_back(delay);
    });
  event_recorder actor;
  for (; fired.size() < 2 && now() < start_time + 20s; std::this_thread::sleep_for(1ms)) queue->run(actor);
  CHECK(fired == std::vector<duration>{duration::min(), 20ms});
}

}  // namespace troupe::runtime::run_queue_test
