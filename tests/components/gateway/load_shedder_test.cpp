// Tests a gateway's load shedding against a simulated event loop, in virtual time.
#include "gateway/load_shedder.hpp"

#include <deque>
#include <optional>

#include <doctest/doctest.h>

namespace load_shedder_test {

using namespace troupe;

/// Runs its steps in FIFO order. A call takes four steps of 250 µs, so the capacity is 1,000 calls per
/// second.
struct event_loop {
  struct call {
    gateway::load_shedder::call_times times;
    int steps_done = 0;
  };

  /// Offers `per_second` calls for `length`, and counts the outcomes from zero.
  void run(int per_second, duration length, duration timeout = 1s) {
    succeeded = rejected = 0;
    const auto interval = duration(1s) / per_second;
    for (auto next = now, end = now + length; now < end;) {
      for (; next <= now; next += interval) steps.push_back({{.arrived = next, .timeout = timeout}});
      if (steps.empty()) {
        now = next;
        busy_since.reset();
      } else {
        run_step();
      }
    }
  }
  /// The calls that arrive during the pause wait in the queue.
  void pause(int per_second, duration length, duration timeout = 1s) {
    for (const auto end = now + length; now < end; now += duration(1s) / per_second)
      steps.push_back({{.arrived = now, .timeout = timeout}});
  }
  void finish() {
    while (!steps.empty()) run_step();
  }

  void run_step() {
    auto current = steps.front();
    steps.pop_front();
    if (current.steps_done == 0) current.times.loop_delay = now - current.times.arrived;
    now += 250us;
    if (current.steps_done == 0 && shedder.should_shed(current.times, now)) return void(++rejected);
    const bool was_abandoned = now > current.times.arrived + patience;
    const bool has_timed_out = was_abandoned || now > current.times.arrived + current.times.timeout;
    if (!has_timed_out && ++current.steps_done < 4) return steps.push_back(current);
    succeeded += !has_timed_out;
    shedder.on_call_ended(current.times, was_abandoned, now);
  }

  std::optional<time_point> busy_since;
  gateway::load_shedder shedder{[this](time_point time) {
    busy_since = busy_since.value_or(time);
    return time - *busy_since;
  }};
  duration patience = 1h;  // after which a client gives up
  std::deque<call> steps;
  time_point now{100s};
  int succeeded = 0, rejected = 0;
};

TEST_CASE_FIXTURE(event_loop, "an overloaded gateway keeps completing calls, and stops shedding afterwards") {
  run(2000, 3s);
  run(2000, 60s);
  // A rejection costs one step, so 667 calls per second is the most that can succeed.
  CHECK(succeeded > 667 * 60 * 9 / 10);
  run(500, 2s);
  run(900, 10s);
  finish();
  CHECK(rejected == 0);
}

TEST_CASE_FIXTURE(event_loop, "a gateway sheds nothing from a burst that finishes in time") {
  run(20'000, 100ms, 3s);
  finish();
  CHECK(rejected == 0);
  CHECK(succeeded > 1990);
}

TEST_CASE_FIXTURE(event_loop, "a gateway sheds if its clients give up long before the timeout") {
  patience = 1s;
  run(2000, 3s, 10s);
  run(2000, 60s, 10s);
  CHECK(succeeded > 667 * 60 * 8 / 10);
}

TEST_CASE_FIXTURE(event_loop,
                  "a lightly loaded gateway sheds nothing after a pause that exceeds the timeout") {
  pause(100, 3s);
  run(100, 5s);
  CHECK(rejected == 0);
}

TEST_CASE_FIXTURE(event_loop, "a client with a tiny timeout cannot make a throttled gateway shed calls") {
  for (int period = 0; period < 100; ++period) {
    steps.push_back({{.arrived = now, .timeout = 1ms}});
    pause(100, 80ms);
    run(100, 20ms);
    CHECK(rejected == 0);
  }
}

TEST_CASE_FIXTURE(event_loop, "an overload does not make a loop that often pauses shed calls forever") {
  run(2000, 3s);
  for (int period = 0; period < 150; ++period) {
    pause(100, 80ms);
    run(100, 20ms);
    if (period > 110) CHECK(rejected == 0);
  }
}

TEST_CASE("a call that times out without having waited for the event loop does not start shedding") {
  gateway::load_shedder shedder([](time_point) { return 1min; });
  const time_point start{100s};
  shedder.on_call_ended({.arrived = start, .loop_delay = 1ms, .timeout = 1s}, false, start + 1s);
  CHECK_FALSE(
      shedder.should_shed({.arrived = start + 1s, .loop_delay = 500ms, .timeout = 1s}, start + 1500ms));
}

}  // namespace load_shedder_test
