// Tests the limit for the requests that wait at one lock: when it turns on, to which requests it applies, and
// how many it admits.
#include "admission/bottleneck.hpp"

#include <deque>
#include <vector>

#include <doctest/doctest.h>

namespace bottleneck_test {

using namespace troupe;
using admission::bottleneck;
using features = std::vector<std::uint64_t>;

constexpr std::uint64_t hot_key = 1, cold_key = 2, usual_amount = 3;

/// A mutex with a queue, for requests with a timeout of 1 s.
struct mutex_model {
  struct handler {
    bottleneck::visit visit{};
    time_point started;
  };

  void start(const features& values = {}) {
    limit.enter();
    auto& added = handlers.emplace_back(handler{.started = now});
    if (handlers.size() > 1) limit.begin_wait(added.visit, values, running(), now);
  }
  /// Lets the holder finish after `work`, and returns its latency.
  duration finish(duration work) {
    now += work;
    const auto latency = now - handlers.front().started;
    limit.leave(handlers.front().visit, latency);
    handlers.pop_front();
    if (!handlers.empty())
      limit.end_wait(handlers.front().visit, now - handlers.front().started, running(), now);
    return latency;
  }
  std::uint32_t running() const { return static_cast<std::uint32_t>(handlers.size()); }

  bottleneck limit{1s};
  std::deque<handler> handlers;
  time_point now = time_point() + 1h;
};

TEST_CASE("a bottleneck limits nothing while waits are shorter than a tenth of the timeout") {
  mutex_model mutex;
  for (int i = 0; i < 4; ++i) mutex.start();
  for (int i = 0; i < 100; ++i) mutex.finish(20ms), mutex.start();
  CHECK(!mutex.limit.is_on());
  CHECK(!mutex.limit.applies_to({}));
}

TEST_CASE("a bottleneck turns on if its lock makes no progress, and off when it is no longer needed") {
  mutex_model mutex;
  mutex.start(), mutex.start();
  mutex.now += 101ms;
  mutex.start();
  CHECK(!mutex.limit.may_start());
  mutex.limit.review(false, mutex.now += 1min);
  CHECK(mutex.limit.is_on());
  while (!mutex.handlers.empty()) mutex.finish(1ms);
  mutex.limit.review(false, mutex.now += 2s);
  CHECK(!mutex.limit.is_on());
  CHECK(mutex.limit.is_idle());
}

TEST_CASE("a bottleneck admits enough handlers to keep its lock busy with waits near the target") {
  for (const duration work : {1ms, 20ms, 60ms}) {
    CAPTURE(work.count());
    mutex_model mutex;
    for (int i = 0; i < 300; ++i) mutex.start();
    duration latency{0};
    for (int i = 0; i < 2000; ++i) {
      latency = mutex.finish(work);
      while (mutex.limit.is_on() && mutex.limit.may_start()) mutex.start();
      REQUIRE(!mutex.handlers.empty());
    }
    CHECK(latency - work >= 50ms);
    CHECK(latency - work <= 150ms);
  }
}

TEST_CASE("a bottleneck applies to the requests that resemble its waiters") {
  mutex_model mutex;
  for (std::uint64_t ticket = 100; ticket < 120; ++ticket, mutex.now += 10ms)
    mutex.start({hot_key, usual_amount, ticket});
  CHECK(mutex.limit.applies_to(features{hot_key, usual_amount, 500}));
  CHECK(!mutex.limit.applies_to(features{cold_key, usual_amount, 500}));
  // The lock turns out to be needed for all keys.
  for (std::uint64_t key = 10; key < 20; ++key) mutex.start({usual_amount, key});
  CHECK(mutex.limit.applies_to(features{cold_key, usual_amount, 500}));
}

}  // namespace bottleneck_test
