// Tests for the restart backoff after a crash.

#include "admission/restart_backoff.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::admission;

TEST_CASE("the restart delay doubles with each crash up to 10 s") {
  restart_backoff service;
  const time_point now{1000s};
  for (const auto delay : {100ms, 200ms, 400ms, 800ms, 1600ms, 3200ms, 6400ms, 10'000ms, 10'000ms}) {
    service.on_launch(now);
    CHECK(service.restart_at() == never);
    CHECK(service.on_crash(now) == delay);
    CHECK(service.restart_at() == now + delay);
  }
}

TEST_CASE("the restart backoff is reset after a service has run for more than 10 s") {
  restart_backoff service;
  time_point now{1000s};
  service.on_launch(now);
  CHECK(service.on_crash(now += 1s) == 100ms);
  service.on_launch(now);
  CHECK(service.on_crash(now += 10s) == 200ms);
  service.on_launch(now);
  CHECK(service.on_crash(now += 11s) == 100ms);
  CHECK(service.restarts() == 3);
}

TEST_CASE("a stopped service is not restarted") {
  restart_backoff service;
  service.on_launch(time_point{1000s});
  (void)service.on_crash(time_point{1001s});
  service.cancel_restart();
  CHECK(service.restart_at() == never);
}
