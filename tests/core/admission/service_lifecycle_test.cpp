// Tests for a service's lifecycle phases and for the restart backoff after a crash.
#include "admission/service_lifecycle.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::admission;
using phase = service_lifecycle::phase;

TEST_CASE("the restart delay doubles with each crash up to 10 s") {
  CHECK(restart_delay(0) == 100ms);
  CHECK(restart_delay(1) == 200ms);
  CHECK(restart_delay(6) == 6400ms);
  CHECK(restart_delay(7) == 10s);
  CHECK(restart_delay(4'000'000'000u) == 10s);
}

TEST_CASE("a service starts serving once it is ready and resumes serving as soon as it is relaunched") {
  service_lifecycle service;
  time_point now{1000s};
  CHECK(service.current_phase() == phase::starting);
  service.on_launch(now);
  CHECK(service.current_phase() == phase::starting);
  service.on_ready();
  CHECK(service.current_phase() == phase::serving);
  CHECK(service.restart_at() == never);
  CHECK(service.on_crash(now += 1s) == 100ms);
  CHECK(service.current_phase() == phase::waiting_to_restart);
  CHECK(service.restart_at() == now + 100ms);
  service.on_launch(now += 100ms);
  CHECK(service.current_phase() == phase::serving);
  CHECK(service.restart_at() == never);
  service.on_ready();
  CHECK(service.current_phase() == phase::serving);
  CHECK(service.restarts() == 1);
}

TEST_CASE("the restart backoff is reset after a service has run for more than 10 s") {
  service_lifecycle service;
  time_point now{1000s};
  service.on_launch(now);
  service.on_ready();
  CHECK(service.on_crash(now += 1s) == 100ms);
  service.on_launch(now);
  CHECK(service.on_crash(now += 10s) == 200ms);
  service.on_launch(now);
  CHECK(service.on_crash(now += 11s) == 100ms);
  CHECK(service.restarts() == 3);
}

TEST_CASE("a stopped service is not restarted") {
  service_lifecycle service;
  service.on_launch(time_point{1000s});
  service.on_ready();
  (void)service.on_crash(time_point{1001s});
  service.on_stop();
  CHECK(service.current_phase() == phase::stopped);
  CHECK(service.restart_at() == never);
}
