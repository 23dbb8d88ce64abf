// Tests of `hosted_service`: status reports, lookup by name, and the choice among several instances.
#include "server/hosted_service.hpp"

#include <doctest/doctest.h>

#include "runtime/actor_runtime.hpp"

using namespace troupe;
using namespace troupe::server;

TEST_CASE("a service report contains the counters and timings and the number of restarts") {
  hosted_service service({.name = "shop.Cart", .interface_id = 7, .config = {.runs_on = placement::thread}});
  time_point now{1000s};
  service.instances[0].lifecycle.on_launch(now);
  service.instances[0].lifecycle.on_ready();
  (void)service.instances[0].lifecycle.on_crash(now);
  service.admission.lifecycle().on_launch(now);
  service.admission.lifecycle().on_ready();
  admission::admission_controller controller(1000, 1);
  for (int i = 0; i < 3; ++i) (void)controller.admit(service.admission, {});
  controller.release(service.admission, {.concurrency = 1}, admission::request_outcome::failed);
  service.admission.count_rejection({admission::reject_reason::in_flight_limit});
  service.admission.record_times({.concurrency = 1}, {.queued = 2ms, .executing = 30ms}, false, now);
  const auto report = make_report(service, now);
  CHECK(report.name == "shop.Cart");
  CHECK(report.interface_id == 7);
  CHECK(report.runs_on == placement::thread);
  CHECK(report.in_flight == 2);
  CHECK(report.queued == 2);
  CHECK_FALSE(report.congested);
  CHECK(report.limit == 20'000);
  CHECK(report.counters.requests == 3);
  CHECK(report.counters.failed == 1);
  CHECK(report.counters.total_rejected() == 1);
  CHECK(report.restarts == 1);
  CHECK(to_millis(report.queue_delay) == doctest::Approx(2).epsilon(.01));
  CHECK(to_millis(report.service_time) == doctest::Approx(30).epsilon(.01));
}

TEST_CASE("a service is found by its exact name") {
  service_table table;
  table.emplace("shop.Cart", std::make_unique<hosted_service>(service_spec{.name = "shop.Cart"}));
  CHECK(find_service(table, "shop.Cart") == table.begin()->second.get());
  CHECK(find_service(table, "shop.Car") == nullptr);
}

TEST_CASE("the running instance with the fewest requests in flight gets the next request") {
  hosted_service service({.name = "shop.Cart", .config = {.instances = 3}});
  CHECK(service.admission.report(0, {}).workers == 3);
  CHECK(&service.least_loaded_instance() == &service.instances[0]);  // No instance is running yet.
  for (auto i : {1, 2})
    service.instances[static_cast<std::size_t>(i)].actor = std::make_shared<runtime::pinned_actor>();
  CHECK(&service.least_loaded_instance() == &service.instances[1]);
  service.instances[1].in_flight = 2;
  CHECK(&service.least_loaded_instance() == &service.instances[2]);
}
