// Tests a gateway's overload control against a simulated event loop, in virtual time.
#include "http/port/loop_queue.hpp"

#include <deque>
#include <optional>
#include <vector>

#include <doctest/doctest.h>

namespace loop_queue_test {

using namespace troupe;

/// Serves HTTP/2 connections. A call takes two turns of 500 µs, so the capacity is 1,000 calls per second.
struct event_loop {
  struct call {
    time_point arrived;
    std::size_t connection = 0;
    duration timeout = 1s;
    std::optional<duration> waited{};
  };

  /// Offers `per_second` calls for `length`, and counts the outcomes from zero. Connection 0 sends only one
  /// call in 200.
  void run(int per_second, duration length, duration timeout = 1s) {
    succeeded = rejected = modest_failures = 0;
    for (auto next = now, end = now + length; now < end;) {
      for (; next <= now; next += duration(1s) / per_second, ++sent)
        arrive({next, sent % 200 == 0 ? 0 : 1 + sent % 4, timeout});
      if (turns.empty()) {
        now = next;
        busy_since.reset();
      } else {
        run_turn();
      }
    }
  }
  void pause(int per_second, duration length) {
    for (const auto end = now + length; now < end; now += duration(1s) / per_second) arrive({now, 1});
  }

  void arrive(const call& request) {
    if (queue.rejects_arrival(waiting[request.connection], {}, now)) return reject(request, 50us);
    queue.push(waiting[request.connection]);
    turns.push_back(request);
  }
  void reject(const call& request, duration cost) {
    now += cost;
    ++rejected;
    modest_failures += request.connection == 0;
  }
  void run_turn() {
    auto request = turns.front();
    turns.pop_front();
    const auto age = now - request.arrived;
    if (!request.waited) queue.pop(waiting[request.connection]);
    if (age > request.timeout) return void(queue.on_timeout(request.waited.value_or(age), age, {}, now));
    if (request.waited) {
      ++succeeded;
      queue.on_response();
    } else {
      request.waited = age;
      queue.on_start(age, {}, now);
      turns.push_back(request);
    }
    now += 500us;
  }

  std::optional<time_point> busy_since;
  http::loop_queue queue{{.max_calls = 1200, .max_concurrent_streams = 256},
                         [this](time_point time) { return time - *(busy_since = busy_since.value_or(time)); },
                         0s};
  std::deque<call> turns;
  std::vector<std::size_t> waiting = std::vector<std::size_t>(5);
  time_point now{100s};
  std::size_t sent = 0;
  int succeeded = 0, rejected = 0, modest_failures = 0;
};

TEST_CASE_FIXTURE(event_loop, "an overloaded gateway keeps completing calls, and stops shedding afterwards") {
  for (const int per_second : {1500, 3000, 5000}) {
    CAPTURE(per_second);
    run(per_second, 5s);
    run(per_second, 10s);
    CHECK(succeeded > 7000);
    // After a retest, the modest connection can briefly have as many calls waiting as the others.
    CHECK(modest_failures <= per_second * 10 / 200 * 3 / 100);
    run(500, 2s);
    run(4000, 100ms);
    CHECK(rejected == 0);
    run(500, 2s);
    CHECK(rejected == 0);
  }
}

TEST_CASE_FIXTURE(event_loop, "workers that call in a loop recover from an overload") {
  run(3000, 3s);
  for (const auto length : {15s, 5s}) {
    rejected = 0;
    for (const auto end = now + length; now < end; run_turn())
      for (int i = 0; i < 5 && turns.size() < 400; ++i) arrive({now, 1 + sent++ % 4});
  }
  CHECK(rejected == 0);
}

TEST_CASE_FIXTURE(event_loop, "a gateway sheds nothing from a burst that finishes in time") {
  run(10'000, 100ms, 3s);
  CHECK(rejected == 0);
  run(1, 2s, 3s);
  CHECK(rejected == 0);
  CHECK(succeeded > 950);
}

TEST_CASE_FIXTURE(event_loop,
                  "a lightly loaded gateway sheds nothing after a pause that exceeds the timeout") {
  pause(100, 3s);
  run(100, 5s);
  CHECK(rejected == 0);
}

TEST_CASE_FIXTURE(event_loop, "an overload does not make a loop that often pauses shed calls forever") {
  run(2000, 3s);
  for (int period = 0; period < 30; ++period) {
    pause(100, 200ms);
    run(100, 50ms);
    if (period > 10) CHECK(rejected == 0);
  }
}

TEST_CASE_FIXTURE(event_loop, "a busy gateway sheds only if its own delay has caused a timeout") {
  busy_since = now - 1min;
  CHECK_FALSE(queue.on_timeout(300ms, 5s, {}, now));  // a slow replica
  for (int i = 0; i < 100; ++i, queue.on_response())
    CHECK_FALSE(queue.on_timeout(80ms, 80ms, {}, now));  // a client with a tiny timeout
  CHECK(queue.excess_wait(300ms, {}, now) == 0s);

  CHECK(queue.on_timeout(600ms, 1s, {}, now));
  CHECK(queue.excess_wait(300ms, {}, now) > 0s);
  CHECK(queue.excess_wait(300ms, 10s, now) == 0s);
}

}  // namespace loop_queue_test
