// Tests for the averages that a replica reports to its callers.
#include "admission/request_times.hpp"

#include <doctest/doctest.h>

namespace {

using namespace troupe;

struct times_fixture {
  /// Records `count` requests that end `interval` apart, and that each spent `latency` in their handler.
  void record(int count, duration interval, duration latency, std::uint32_t concurrency = 1,
              bool failed = false) {
    for (int i = 0; i < count; ++i)
      times.record({.suspended = latency}, concurrency, failed, now += interval);
  }
  double service_millis() const { return to_millis(times.averages(now).service_time); }

  time_point now{1000s};
  admission::request_times times;
};

}  // namespace

TEST_CASE("the averages include queueing and awaiting, and age while the service is idle") {
  times_fixture fixture;
  CHECK(fixture.times.averages(fixture.now).concurrency == 0);
  for (int i = 0; i < 50; ++i)
    fixture.times.record({.queued = 3ms, .executing = 1ms, .suspended = 20ms}, 6, false, fixture.now += 4ms);
  const auto averages = fixture.times.averages(fixture.now + 2s);
  CHECK(to_millis(averages.queue_delay) == doctest::Approx(3));
  CHECK(to_millis(averages.service_time) == doctest::Approx(21));
  CHECK(averages.concurrency == doctest::Approx(6));
  CHECK(averages.age == 2s);
}

TEST_CASE("quick errors do not make a replica look fast, but slow ones make it look slow") {
  times_fixture fixture;
  fixture.record(100, 1ms, 1ms, 1, true);
  CHECK(fixture.service_millis() == 0);
  fixture.record(50, 50ms, 50ms);
  fixture.record(100, 1ms, 1ms, 1, true);
  CHECK(fixture.service_millis() == doctest::Approx(50));
  fixture.record(50, 200ms, 200ms, 1, true);
  CHECK(fixture.service_millis() > 150);
}

TEST_CASE("the first response after a slowdown shows it") {
  times_fixture fixture;
  fixture.record(100, 10ms, 1ms);
  fixture.record(1, 110ms, 101ms);
  CHECK(fixture.service_millis() > 2);
}

TEST_CASE("one slow request among fast ones has little effect") {
  times_fixture fixture;
  fixture.record(100, 25ms, 10ms);
  fixture.record(1, 25ms, 2s);
  CHECK(fixture.service_millis() < 15);
}

TEST_CASE("undeclared long polls do not make a replica without other traffic look slow") {
  times_fixture fixture;
  fixture.record(100, 25ms, 10ms, 100);
  fixture.record(50, 200ms, 20s, 100);
  CHECK(fixture.service_millis() == doctest::Approx(10));
}

TEST_CASE("a replica that was avoided reports its recovery with its next response") {
  times_fixture fixture;
  SUBCASE("it was slow for a long time") {
    fixture.record(100, 200ms, 200ms);
    fixture.record(1, 6s, 5ms);
  }
  SUBCASE("only its first request was slow") {
    fixture.record(1, 20ms, 20ms);
    fixture.record(1, 300ms, 5ms);
  }
  CHECK(fixture.service_millis() < 15);
}

TEST_CASE("the long-run service time needs many requests, and an idle service does not forget it") {
  troupe::admission::request_times times;
  troupe::time_point now{};
  const auto record = [&](troupe::duration service_time) {
    times.record({.executing = service_time}, 1, false, now += 10s);
    return times.averages(now);
  };
  for (int i = 0; i < 19; ++i) CHECK(record(100ms).long_run_service_time == 0s);
  CHECK(troupe::to_seconds(record(100ms).long_run_service_time) == doctest::Approx(.1));
  const auto after_long_request = record(300ms);
  CHECK(after_long_request.service_time > 290ms);
  CHECK(after_long_request.long_run_service_time < 120ms);
}
