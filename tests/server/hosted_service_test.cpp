// The server's record of a service, and what the outside sees of it.
#include "server/hosted_service.hpp"

#include <caf/event_based_actor.hpp>
#include <doctest/doctest.h>

#include "runtime/actor_runtime.hpp"

using namespace troupe;
using namespace troupe::server;

TEST_CASE("a report has the service's counters, its times and its restarts") {
  hosted_service it({.name = "shop.Cart", .interface_id = 7, .how = {.runs_on = placement::thread}});
  time_point now{1000s};
  it.instances[0].life.launched(now);
  it.instances[0].life.began();
  (void)it.instances[0].life.died(now);
  it.core.life().launched(now);
  it.core.life().began();
  admission::admission_controller controller(1000, 1);
  for (int i = 0; i < 3; ++i)
    (void)controller.admit(it.core, {}, [] { return admission::service_time_estimator::begun{}; });
  controller.release(it.core, 0, admission::request_outcome::failed);
  it.core.count_rejection({admission::reject_reason::in_flight_limit});
  for (int i = 0; i < 200; ++i) {
    it.gauges.times.began(2ms, now);
    it.gauges.times.ended(30ms, now += 30ms);
  }
  const auto told = report_of(it, now);
  CHECK(told.name == "shop.Cart");
  CHECK(told.interface_id == 7);
  CHECK(told.runs_on == placement::thread);
  CHECK(told.in_flight == 2);
  CHECK(told.queued == 2);
  CHECK_FALSE(told.congested);
  CHECK(told.limit == 20'000);
  CHECK(told.counted.requests == 3);
  CHECK(told.counted.failed == 1);
  CHECK(told.counted.total_rejected() == 1);
  CHECK(told.restarts == 1);
  CHECK(to_millis(told.queue_delay) == doctest::Approx(2).epsilon(.01));
  CHECK(to_millis(told.service_time) == doctest::Approx(30).epsilon(.01));
}

TEST_CASE("a service is found by its name") {
  service_table table;
  table.emplace("shop.Cart", std::make_unique<hosted_service>(service_spec{.name = "shop.Cart"}));
  CHECK(find_service(table, "shop.Cart") == table.begin()->second.get());
  CHECK(find_service(table, "shop.Car") == nullptr);
}

TEST_CASE("of several instances the one with the fewest requests gets the next, and who is down gets none") {
  hosted_service it({.name = "shop.Cart", .how = {.instances = 3}});
  CHECK(it.core.report({}, 0).workers == 3);
  CHECK(&it.idlest() == &it.instances[0]);  // nobody is up as yet
  runtime::actor_runtime engine{1};
  for (auto i : {1, 2}) it.instances[static_cast<std::size_t>(i)].actor = engine.system().spawn([] {});
  CHECK(&it.idlest() == &it.instances[1]);
  it.instances[1].in_flight = 2;
  CHECK(&it.idlest() == &it.instances[2]);
}
