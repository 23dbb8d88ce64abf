// Tests for admission control, which admits, redirects or rejects each request that arrives at a node.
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

service_admission make_ready_service(const options& config = {}) {
  service_admission service(config);
  service.phase = admission::service_phase::serving;
  return service;
}

/// A node with one service.
struct node_fixture {
  explicit node_fixture(const options& config = {}) : service(make_ready_service(config)) {}

  admission_decision admit(const arriving_request& request = {}) {
    return controller.admit(service, request);
  }
  std::optional<reject_reason> rejection_reason(const arriving_request& request = {}) {
    const auto decision = admit(request);
    return decision.action == action::reject ? std::optional(decision.rejection.reason) : std::nullopt;
  }
  /// Admits copies of `request` until one is rejected, and returns the number of requests then in flight.
  std::uint32_t admit_until_rejected(const arriving_request& request) {
    while (admit(request).action == action::admit) continue;
    return service.in_flight();
  }

  time_point now{1000s};
  admission_controller controller{7};
  service_admission service;
};

}  // namespace

TEST_CASE("an admitted request is in flight until it is released and its outcome is counted") {
  node_fixture node;
  for (int i = 0; i < 3; ++i) CHECK(node.admit().action == action::admit);
  CHECK(node.service.in_flight() == 3);
  CHECK(node.controller.in_flight() == 3);
  for (const auto outcome : {request_outcome::succeeded, request_outcome::failed, request_outcome::expired})
    node.controller.release(node.service, {.concurrency = 1}, outcome);
  CHECK(node.service.in_flight() == 0);
  CHECK(node.controller.in_flight() == 0);
  CHECK(node.service.counters().requests == 3);
  CHECK(node.service.counters().failed == 1);
  CHECK(node.service.counters().expired == 1);
}

TEST_CASE(
    "requests are rejected as UNAVAILABLE while the service is starting or down, or the node is draining") {
  node_fixture node;
  node.service = service_admission({});
  CHECK(node.rejection_reason() == reject_reason::starting);
  node.service.phase = service_phase::down;
  CHECK(node.rejection_reason() == reject_reason::restarting);
  node.service.phase = service_phase::serving;
  CHECK(node.rejection_reason() == std::nullopt);
  node.controller.drain(node.now + 5s);
  CHECK(node.rejection_reason() == reject_reason::draining);
  for (const auto reason : {reject_reason::draining, reject_reason::starting, reject_reason::restarting})
    CHECK(code_of(reason) == code::unavailable);
}

TEST_CASE("every load-related rejection is RESOURCE_EXHAUSTED and its message names the reason") {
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

TEST_CASE("the in-flight limit reserves capacity for more critical requests") {
  node_fixture node({.max_in_flight = 100});
  CHECK(node.admit_until_rejected({.criticality = criticality::sheddable}) == 70);
  CHECK_FALSE(node.service.report(0, node.now).has(load_flag::overloaded));
  CHECK(node.admit_until_rejected({}) == 90);
  CHECK(node.service.report(0, node.now).has(load_flag::overloaded));
  CHECK(describe(node.admit().rejection).find("the limit for normal requests is 90") != std::string::npos);
  CHECK(node.admit_until_rejected({.criticality = criticality::critical}) == 100);
  CHECK(node.admit_until_rejected({.is_reentrant = true}) == 200);

  CHECK(node_fixture({.max_in_flight = 1}).admit_until_rejected({.criticality = criticality::sheddable}) ==
        1);
}

TEST_CASE("a request is redirected if the replica has reached the redirect threshold") {
  node_fixture node;
  const time_point later{1s};
  for (int i = 0; i < 4; ++i) CHECK(node.admit().action == action::admit);
  SUBCASE("the request is admitted below the threshold") {
    CHECK(node.admit({.redirect_threshold = 5, .arrived = later}).action == action::admit);
  }
  SUBCASE("the request is redirected at the threshold") {
    CHECK(node.admit({.redirect_threshold = 4, .arrived = later}).action == action::redirect);
    CHECK(node.service.in_flight() == 4);
    CHECK(node.service.counters().redirected == 1);
  }
  SUBCASE("long polls do not count toward the threshold") {
    CHECK(node.admit({.is_long_poll = true}).action == action::admit);
    CHECK(node.admit({.redirect_threshold = 5, .arrived = later}).action == action::admit);
    CHECK(node.admit({.redirect_threshold = 5, .arrived = later + 1ms}).action == action::redirect);
  }
  SUBCASE("requests of the same burst do not count toward the threshold") {
    for (int i = 0; i < 10; ++i)
      CHECK(node.admit({.redirect_threshold = 5, .arrived = later}).action == action::admit);
  }
  SUBCASE("a redirect takes precedence over the in-flight limit") {
    node_fixture full_node({.max_in_flight = 1});
    CHECK(full_node.admit().action == action::admit);
    CHECK(full_node.admit({.redirect_threshold = 1, .arrived = later}).action == action::redirect);
    CHECK(full_node.rejection_reason() == reject_reason::in_flight_limit);
  }
}

TEST_CASE("an injected fault delays requests and fails or rejects the configured percentages") {
  node_fixture node;
  node.service.fault = {.delay = 20ms, .reject_percent = 20, .fail_percent = 30};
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

TEST_CASE("draining completes when no request is in flight or the drain deadline passes") {
  node_fixture node;
  CHECK(node.admit().action == action::admit);
  CHECK_FALSE(node.controller.is_drained(node.now));
  CHECK(node.controller.drain_deadline() == never);
  node.controller.drain(node.now + 5s);
  CHECK(node.controller.drain_deadline() == node.now + 5s);
  CHECK_FALSE(node.controller.is_drained(node.now));
  CHECK(node.controller.is_drained(node.now + 5s));
  node.controller.release(node.service, {.concurrency = 1}, request_outcome::succeeded);
  CHECK(node.controller.is_drained(node.now));
}

TEST_CASE("the load report contains the service's load and the node's draining flag") {
  node_fixture node;
  for (int i = 0; i < 2; ++i) CHECK(node.admit().action == action::admit);
  node.service.record_times(node.admit().ticket, {.queued = 2ms, .executing = 30ms}, false, node.now);
  node.service.record_times(node.admit({.is_long_poll = true}).ticket, {.suspended = 1s}, false, node.now);
  const auto load = node.controller.report(node.service, 2, node.now + 3s);
  CHECK(load.in_flight == 3);
  CHECK(load.caller_in_flight == 2);
  CHECK(load.workers == 1);
  CHECK(to_millis(load.recent.queue_delay) == doctest::Approx(2));
  CHECK(to_millis(load.recent.service_time) == doctest::Approx(30));
  CHECK(load.recent.concurrency == 3);
  CHECK(load.recent.age == 3s);
  CHECK(load.flags == load_flag::none);
  CHECK(node.controller.empty_report().flags == load_flag::none);
  node.controller.drain(never);
  CHECK(node.controller.report(node.service, 0, node.now).flags == load_flag::draining);
  CHECK(node.controller.empty_report().flags == load_flag::draining);
}
