// Tests of `hosted_service`: status reports, lookup by name, and the queues of several instances.
#include "server/hosted_service.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::server;

TEST_CASE("a service report contains the counters and timings and the number of restarts") {
  hosted_service service({.name = "shop.Cart", .interface_id = 7, .config = {.runs_on = placement::thread}});
  time_point now{1000s};
  service.instances[0].backoff.on_launch(now);
  (void)service.instances[0].backoff.on_crash(now);
  service.admission.phase = admission::service_phase::serving;
  admission::admission_controller controller(1);
  for (int i = 0; i < 3; ++i) (void)controller.admit(service.admission, {});
  controller.release(service.admission, {.work = 1, .concurrency = 1}, admission::request_outcome::failed);
  service.admission.count_rejection({admission::reject_reason::in_flight_limit});
  service.admission.record_times({.work = 1, .concurrency = 1}, {.queued = 2ms, .executing = 30ms}, false,
                                 now);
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
  CHECK(report.counters.rejected[static_cast<std::size_t>(admission::reject_reason::in_flight_limit)].count ==
        1);
  CHECK(report.restarts == 1);
  CHECK(to_millis(report.queue_delay) == doctest::Approx(2).epsilon(.01));
  CHECK(to_millis(report.service_time) == doctest::Approx(30).epsilon(.01));
}

TEST_CASE("a service is found by its exact name") {
  service_table table;
  table.emplace(wire::service_key_of("shop.Cart"),
                std::make_unique<hosted_service>(service_spec{.name = "shop.Cart"}));
  CHECK(find_service(table, "shop.Cart") == table.begin()->second.get());
  CHECK(find_service(table, "shop.Car") == nullptr);
  CHECK(find_service(table, wire::service_key_of("shop.Cart")) == table.begin()->second.get());
  CHECK(find_service(table, wire::service_key_of("shop.Car")) == nullptr);
}

TEST_CASE("instances share one queue unless each request belongs to a particular instance") {
  const service_config config{.instances = 3};
  const hosted_service shared({.name = "shop.Cart", .config = config});
  CHECK(shared.admission.report(0, {}).workers == 3);
  CHECK(shared.queues.size() == 1);
  const hosted_service keyed({.config = config, .choose_instance = [](const auto&) { return 0u; }});
  CHECK(keyed.queues.size() == 3);
}
