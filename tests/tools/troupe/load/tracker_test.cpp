// Tests the core of the load generator in virtual time.
#include "load/tracker.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("one late response does not hide other calls from a time window") {
  const time_point start{1h};
  load::tracker calls(load::steady_rate(1), start);
  const auto late_call = calls.start_call(start).value();
  for (auto now = start + 1s; now < start + 20s; now += 1s)
    calls.complete_call(calls.start_call(now).value(), now + 1ms);
  CHECK(calls.summarize(start, start + 10s).calls == 9);

  calls.complete_call(late_call, start + 20s);
  CHECK(calls.summarize(start + 10s, start + 20s).calls == 10);
  CHECK(calls.summarize(start + 10s, start + 20s).max_latency == 1ms);
  CHECK(calls.summarize(start, start + 10s).calls == 10);
  CHECK(calls.summarize(start, start + 10s).max_latency == 20s);
}

TEST_CASE("a closed loop replaces each completed call until its time is over") {
  const time_point start{1h};
  load::tracker calls({.max_in_flight = 1, .max_duration = 2s}, start);
  for (const auto now : {start, start + 1s}) {
    const auto started = calls.start_call(now).value();
    CHECK_FALSE(calls.start_call(now));
    calls.complete_call(started, now + 1s);
  }
  CHECK_FALSE(calls.start_call(start + 2s));
  CHECK(calls.is_finished());
  CHECK(calls.results().all.calls == 2);
}

TEST_CASE("an open loop that ends after a number of calls does not overstate its rate") {
  const time_point start{1h};
  load::tracker calls({.scheduled_time = load::evenly_spaced(1), .max_in_flight = 2, .max_calls = 2}, start);
  for (const auto now : {start, start + 1s}) calls.complete_call(calls.start_call(now).value(), now + 1ms);
  CHECK(calls.is_finished());
  CHECK(calls.results().elapsed == 2s);
  CHECK_FALSE(calls.results().has_reached_max_in_flight);
}
