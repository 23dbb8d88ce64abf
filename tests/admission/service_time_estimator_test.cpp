// Tests for the estimates of service time and queue delay that a replica sends in its load reports.
#include "admission/service_time_estimator.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::admission;

TEST_CASE("the estimator reports the queue delay and the service time with its age") {
  service_time_estimator estimator;
  time_point now{1000s};
  for (int i = 0; i < 200; ++i) {
    estimator.on_start(2ms, now);
    estimator.on_finish(30ms, now += 30ms);
  }
  auto estimates = estimator.read(now);
  CHECK(to_millis(estimates.queue_delay) == doctest::Approx(2).epsilon(.01));
  CHECK(to_millis(estimates.service_time) == doctest::Approx(30).epsilon(.01));
  CHECK(estimates.service_age == 0s);
  estimates = estimator.read(now += 3s);
  CHECK(estimates.service_age == 3s);
}

TEST_CASE("the service time measures worker time and includes requests in flight") {
  service_time_estimator estimator;
  time_point now{1000s};
  const auto serve = [&](duration time) {
    estimator.on_start(0ms, now);
    estimator.on_finish(time, now += time);
  };
  for (int i = 0; i < 100; ++i) serve(10ms);
  SUBCASE(
      "a hung request raises the estimate before it finishes and the estimate recovers once it is "
      "abandoned") {
    estimator.on_start(0ms, now);
    now += 2s;
    CHECK(estimator.service_time(now) > 100ms);
    estimator.on_abandon(now);
    CHECK(estimator.started_requests().total == 0);
    for (int i = 0; i < 100; ++i) serve(10ms);
    CHECK(to_seconds(estimator.service_time(now)) == doctest::Approx(.01).epsilon(.1));
  }
  SUBCASE("ten requests that share a worker for 100 ms count as 10 ms each") {
    for (int i = 0; i < 10; ++i) estimator.on_start(0ms, now += 10ms);
    CHECK(estimator.started_requests().total == 10);
    for (int i = 0; i < 200; ++i) {
      estimator.on_finish(100ms, now += 10ms);
      estimator.on_start(0ms, now);
    }
    CHECK(to_seconds(estimator.service_time(now)) == doctest::Approx(.01).epsilon(.1));
  }
  SUBCASE("all turns of a handler count but its time suspended does not") {
    for (int i = 0; i < 100; ++i) {
      estimator.on_start(0ms, now);
      estimator.on_suspend(15ms, now += 15ms);
      CHECK(estimator.started_requests().suspended == 1);
      now += 2s;
      CHECK(estimator.service_time(now) < 21ms);
      estimator.on_resume(now);
      CHECK(estimator.started_requests().suspended == 0);
      estimator.on_finish(5ms, now += 5ms);
    }
    CHECK(to_seconds(estimator.service_time(now)) == doctest::Approx(.02).epsilon(.1));
    CHECK(estimator.started_requests().total == 0);
  }
  SUBCASE("a request that hangs after resuming also raises the estimate") {
    estimator.on_start(0ms, now);
    estimator.on_suspend(1ms, now += 1ms);
    estimator.on_resume(now += 2s);
    CHECK(estimator.service_time(now + 2s) > 100ms);
  }
  SUBCASE("ten requests that run on ten workers for 100 ms count as 100 ms each") {
    service_time_estimator parallel_estimator(10);
    for (int i = 0; i < 10; ++i) parallel_estimator.on_start(0ms, now);
    now += 100ms;
    for (int i = 0; i < 10; ++i) parallel_estimator.on_finish(100ms, now);
    CHECK(to_seconds(parallel_estimator.service_time(now)) == doctest::Approx(.1).epsilon(.01));
  }
}

TEST_CASE("the queue delay decays while the service is idle") {
  troupe::admission::service_time_estimator estimator;
  troupe::time_point now{1000s};
  for (int i = 0; i < 100; ++i) {
    estimator.on_start(800ms, now);
    estimator.on_finish(10ms, now += 10ms);
  }
  CHECK(estimator.queue_delay(now) > 790ms);
  CHECK(estimator.queue_delay(now + 12s) < 10ms);
}
