// Tests for `timer_wheel`, including a randomized comparison with a simple reference model.
#include "router/calls/timer_wheel.hpp"

#include <map>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

namespace {

using namespace troupe;
using namespace troupe::router;

}  // namespace

TEST_CASE("the timer wheel matches a reference model under random operations") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    time_point now{duration{static_cast<std::int64_t>(random() >> 20)}};
    timer_wheel wheel(now);
    std::map<std::uint32_t, time_point> model;
    for (int step = 0; step < 2000; ++step) {
      const std::uint32_t index = random.below(64);
      if (random.below(4) == 0) {
        wheel.disarm(index);
        model.erase(index);
      } else {
        const auto max_delay = random.below(10) == 0 ? 20'000'000'000. : 20'000'000.;
        model[index] = now + duration{static_cast<std::int64_t>(random.uniform() * max_delay)};
        wheel.arm(index, model[index]);
      }
      if (random.below(3) != 0) continue;
      const duration elapsed{
          static_cast<std::int64_t>(random.uniform() * (random.below(50) == 0 ? 9e9 : 5e6))};
      // `next_deadline` must be at most one tick (1 ms) later than the earliest timer.
      const time_point next = wheel.next_deadline();
      for (const auto& [timer, due_time] : model) REQUIRE(next <= due_time + 1ms);
      now += elapsed;
      std::vector<std::uint32_t> due;
      wheel.advance(now, due);
      for (std::uint32_t timer : due) {
        REQUIRE(model.contains(timer));
        REQUIRE(model[timer] <= now);
        model.erase(timer);
      }
      for (const auto& [timer, due_time] : model) REQUIRE(due_time > now - 1ms);
    }
  }
}

TEST_CASE("rearming a timer reschedules it and a disarmed timer never fires") {
  const time_point now{1000s};
  timer_wheel wheel(now);
  CHECK(wheel.next_deadline() == never);
  wheel.arm(3, now + 5ms);
  wheel.arm(3, now + 50ms);
  wheel.arm(4, now + 20ms);
  wheel.disarm(4);
  wheel.disarm(99);  // this timer was never armed
  std::vector<std::uint32_t> due;
  wheel.advance(now + 49ms, due);
  CHECK(due.empty());
  CHECK(wheel.next_deadline() == now + 50ms);
  wheel.advance(now + 50ms, due);
  CHECK(due == std::vector<std::uint32_t>{3});
  CHECK(wheel.next_deadline() == never);
}

TEST_CASE("an overdue timer fires on the next tick and a timer armed for never does not fire") {
  const time_point now{1000s};
  timer_wheel wheel(now);
  wheel.arm(0, now - 1h);
  CHECK(wheel.next_deadline() == now + timer_wheel::tick);
  std::vector<std::uint32_t> due;
  wheel.advance(now + timer_wheel::tick, due);
  CHECK(due == std::vector<std::uint32_t>{0});
  wheel.arm(0, never);
  due.clear();
  wheel.advance(now + 24h, due);
  CHECK(due.empty());
}
