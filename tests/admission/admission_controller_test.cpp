// The decisions that a node makes when a request arrives.
#include "admission/admission_controller.hpp"

#include <optional>
#include <string>

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::admission;
using rpc::criticality;
using rpc::load_flag;
using action = admission_decision::kind;

service_admission serving_service(const options& config = {}) {
  service_admission service(config);
  service.life().launched({});
  service.life().began();
  return service;
}

/// A node with one service, and room for 1,000 bytes of requests.
struct node_fixture {
  explicit node_fixture(const options& config = {}) : service(serving_service(config)) {}

  admission_decision admit(const arriving_request& request = {}) {
    return controller.admit(service, request, [this] {
      ++meter_reads;
      return started;
    });
  }
  std::optional<reject_reason> reason_for(const arriving_request& request = {}) {
    const auto decision = admit(request);
    return decision.action == action::reject ? std::optional(decision.rejection.reason) : std::nullopt;
  }
  /// Returns the number in flight when the first request is rejected.
  std::uint32_t fill_with(const arriving_request& request) {
    while (admit(request).action == action::admit) continue;
    return service.in_flight();
  }

  time_point now{1000s};
  admission_controller controller{1000, 7};
  service_admission service;
  service_time_estimator::begun started;
  int meter_reads = 0;
};

}  // namespace

TEST_CASE("an admitted request is in flight until it is released, and its outcome is counted") {
  node_fixture node;
  for (int i = 0; i < 3; ++i) CHECK(node.admit({.bytes = 200}).action == action::admit);
  CHECK(node.service.in_flight() == 3);
  CHECK(node.controller.in_flight() == 3);
  CHECK(node.controller.request_bytes() == 600);
  for (const auto outcome : {request_outcome::succeeded, request_outcome::failed, request_outcome::expired})
    node.controller.release(node.service, 200, outcome);
  CHECK(node.service.in_flight() == 0);
  CHECK(node.controller.in_flight() == 0);
  CHECK(node.controller.request_bytes() == 0);
  CHECK(node.service.counters().requests == 3);
  CHECK(node.service.counters().failed == 1);
  CHECK(node.service.counters().expired == 1);
}

TEST_CASE("a service that is starting or down, or whose node drains, rejects requests as UNAVAILABLE") {
  node_fixture node;
  node.service = service_admission({});
  CHECK(node.reason_for() == reject_reason::starting);
  node.service.life().launched(node.now);
  CHECK(node.reason_for() == reject_reason::starting);
  node.service.life().began();
  (void)node.service.life().died(node.now);
  CHECK(node.reason_for() == reject_reason::restarting);
  node.service.life().launched(node.now);
  CHECK(node.reason_for() == std::nullopt);
  node.service.life().stopped();
  CHECK(node.reason_for() == reject_reason::restarting);
  node.controller.drain(node.now + 5s);
  CHECK(node.reason_for() == reject_reason::draining);
  for (const auto reason : {reject_reason::draining, reject_reason::starting, reject_reason::restarting})
    CHECK(code_of(reason) == code::unavailable);
}

TEST_CASE("every rejection because of load is RESOURCE_EXHAUSTED, and its text names the reason") {
  for (std::size_t i = 0; i < reject_reason_count; ++i) {
    const auto reason = static_cast<reject_reason>(i);
    if (!is_caused_by_load(reason)) continue;
    const auto prefix = "overloaded (" + std::string(to_string(reason)) + "): ";
    CHECK(code_of(reason) == code::resource_exhausted);
    CHECK(describe({reason}).starts_with(prefix));
    CHECK(describe({reason}).size() > prefix.size());
  }
  CHECK(to_string(reject_reason::injected_fault) == "injected_fault");
}

TEST_CASE("the in-flight limit keeps room for more critical requests") {
  node_fixture node({.max_in_flight = 100});
  CHECK(node.fill_with({.criticality = criticality::sheddable}) == 70);
  CHECK_FALSE(node.service.report({}, 0).has(load_flag::overloaded));
  CHECK(node.fill_with({}) == 90);
  CHECK(node.service.report({}, 0).has(load_flag::overloaded));
  CHECK(describe(node.admit().rejection).find("the limit for normal requests is 90") != std::string::npos);
  CHECK(node.fill_with({.criticality = criticality::critical}) == 100);
  CHECK(node.fill_with({.is_reentrant = true}) == 200);

  CHECK(node_fixture({.max_in_flight = 1}).fill_with({.criticality = criticality::sheddable}) == 1);
  CHECK(node_fixture({.max_in_flight = 100, .priority_shedding = false}).fill_with({}) == 100);
}

TEST_CASE("the memory limit covers all services of the node") {
  node_fixture node;
  auto other = serving_service();
  const auto admit_other = [&](std::size_t bytes) {
    return node.controller.admit(other, {.bytes = bytes}, [] { return service_time_estimator::begun{}; });
  };
  CHECK(node.admit({.bytes = 700}).action == action::admit);
  CHECK(admit_other(301).rejection.reason == reject_reason::memory_limit);
  CHECK(admit_other(300).action == action::admit);
  CHECK(node.controller.request_bytes() == 1000);
}

TEST_CASE("a request bounces if it meets as many others as its caller specified, and some are waiting") {
  node_fixture node;
  for (int i = 0; i < 4; ++i) CHECK(node.admit().action == action::admit);
  CHECK(node.meter_reads == 0);
  SUBCASE("fewer are there") { CHECK(node.admit({.bounce_at = 5}).action == action::admit); }
  SUBCASE("all have started") {
    node.started = {4, 0};
    CHECK(node.admit({.bounce_at = 4}).action == action::admit);
  }
  SUBCASE("one is waiting") {
    node.started = {3, 0};
    CHECK(node.admit({.bounce_at = 4}).action == action::bounce);
    CHECK(node.service.in_flight() == 4);
    CHECK(node.service.counters().redirected == 1);
  }
  SUBCASE("suspended requests do not count") {
    node.started = {3, 1};
    CHECK(node.admit({.bounce_at = 4}).action == action::admit);
    CHECK(node.admit({.bounce_at = 4}).action == action::bounce);
  }
  SUBCASE("a full service bounces it too") {
    node_fixture full({.max_in_flight = 1});
    CHECK(full.admit().action == action::admit);
    CHECK(full.admit({.bounce_at = 1}).action == action::bounce);
    CHECK(full.reason_for() == reject_reason::in_flight_limit);
  }
}

TEST_CASE("an injected fault delays, fails and rejects its shares of the requests") {
  node_fixture node;
  node.service.set_fault({.delay = 20ms, .refuse_percent = 20, .fail_percent = 30});
  int rejected = 0;
  int failed = 0;
  for (int i = 0; i < 2000; ++i) {
    const auto decision = node.admit();
    if (decision.action == action::reject) {
      CHECK(decision.rejection.reason == reject_reason::injected_fault);
      ++rejected;
    } else {
      CHECK(decision.injected_delay == (decision.injects_failure ? 0ms : 20ms));
      failed += decision.injects_failure ? 1 : 0;
    }
  }
  CHECK(rejected == doctest::Approx(400).epsilon(.15));
  CHECK(failed == doctest::Approx(600).epsilon(.1));
}

TEST_CASE("a drain is over when nothing is in flight, or when its time is up") {
  node_fixture node;
  CHECK(node.admit().action == action::admit);
  CHECK_FALSE(node.controller.drained(node.now));
  CHECK(node.controller.drain_limit() == never);
  node.controller.drain(node.now + 5s);
  CHECK(node.controller.drain_limit() == node.now + 5s);
  CHECK_FALSE(node.controller.drained(node.now));
  CHECK(node.controller.drained(node.now + 5s));
  node.controller.release(node.service, 0, request_outcome::succeeded);
  CHECK(node.controller.drained(node.now));
}

TEST_CASE("the load report shows the service's load, and whether the node drains") {
  node_fixture node;
  for (int i = 0; i < 3; ++i) CHECK(node.admit().action == action::admit);
  const auto load = node.controller.report(node.service, {2ms, 30ms, 3s, 1}, 2);
  CHECK(load.in_flight == 3);
  CHECK(load.suspended == 1);
  CHECK(load.yours == 2);
  CHECK(load.limit == options{}.max_in_flight);
  CHECK(load.workers == 1);
  CHECK(load.queue_delay == 2ms);
  CHECK(load.service_time == 30ms);
  CHECK(load.service_age == 3s);
  CHECK(load.flags == load_flag::none);
  CHECK(node.controller.empty_report().flags == load_flag::none);
  node.controller.drain(never);
  CHECK(node.controller.report(node.service, {}, 0).flags == load_flag::draining);
  CHECK(node.controller.empty_report().flags == load_flag::draining);
}
