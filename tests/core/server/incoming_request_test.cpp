// Tests of `incoming_request`: the fields that admission control reads, the recorded outcome, and the
// guarantee that an admitted request returns to the server actor for a response, no matter which code drops
// it.
#include "server/incoming_request.hpp"

#include <memory>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/server/request_fixture.hpp"
#include "server/outbox.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using request_outcome = admission::request_outcome;
using troupe::server::test::failure_of;
using troupe::server::test::make_request;

struct admitted_request_fixture {
  admitted_request_fixture() {
    responses->open([] {}, [this](outbox::owned_request request) { returned.push_back(std::move(request)); });
  }
  request_ptr admit(const test::request_params& params = {}) {
    request_ptr request(make_request(params, now).release());
    request->admit(shared_state, responses);
    return request;
  }
  incoming_request& last() { return *returned.back(); }

  time_point now{1000s};
  service_shared_state shared_state;
  std::shared_ptr<outbox> responses = std::make_shared<outbox>();
  std::vector<std::unique_ptr<incoming_request>> returned;
};

}  // namespace

TEST_CASE("a request exposes the admission parameters that its caller set") {
  const time_point now{1000s};
  const auto request = make_request({.attempt = 9,
                                     .number = 2,
                                     .criticality = rpc::criticality::sheddable,
                                     .redirect_threshold = 4,
                                     .remaining = 3s},
                                    now);
  const auto admission_input = request->as_arriving();
  CHECK(request->attempt() == attempt_id{9});
  CHECK(request->head.deadline() == now + 3s);
  CHECK(admission_input.criticality == rpc::criticality::sheddable);
  CHECK(request->head.kind() == rpc::attempt_kind::subsequent);
  CHECK(admission_input.redirect_threshold == 4);
}

TEST_CASE("an admitted request returns to the server with its outcome wherever it is dropped") {
  admitted_request_fixture fixture;
  SUBCASE("it is dropped before execution") {
    fixture.admit().reset();
    REQUIRE(fixture.returned.size() == 1);
    CHECK(fixture.last().admission_outcome() == request_outcome::expired);
    CHECK_FALSE(fixture.last().execution.is_complete());
    CHECK(failure_of(fixture.last()).code == code::unavailable);
    CHECK(failure_of(fixture.last()).outcome == rpc::attempt_outcome::rejected);
  }
  SUBCASE("it is dropped during execution") {
    SUBCASE("the node is stopping") { fixture.shared_state.stopping = true; }
    SUBCASE("the service has crashed") {}
    auto request = fixture.admit();
    CHECK(request->try_start({}, fixture.now + 1ms));
    CHECK(fixture.shared_state.running.load() == 1);
    request.reset();
    REQUIRE(fixture.returned.size() == 1);
    CHECK(fixture.shared_state.running.load() == 0);
    CHECK(fixture.last().admission_outcome() == request_outcome::failed);
    CHECK_FALSE(fixture.last().execution.is_complete());
    // A request that a shutdown interrupted is `lost`, so it may be retried on another replica. A
    // request that was running during a crash is `responded`, because a retry might crash the next replica
    // too.
    CHECK(failure_of(fixture.last()).outcome ==
          (fixture.shared_state.stopping ? rpc::attempt_outcome::lost : rpc::attempt_outcome::responded));
  }
  SUBCASE("it completes with results") {
    auto request = fixture.admit();
    CHECK(request->try_start({}, fixture.now + 2ms));
    request->complete(request->execution.started_at(), fixture.now + 5ms);
    request.reset();
    CHECK(fixture.last().admission_outcome() == request_outcome::succeeded);
    CHECK(fixture.last().execution.is_complete());
    CHECK(fixture.last().execution.timings().queued == 2ms);
    CHECK(fixture.last().execution.timings().executing == 3ms);
    CHECK(fixture.last().execution.timings().suspended == 0ms);
  }
  SUBCASE("it completes with an error") {
    auto request = fixture.admit();
    CHECK(request->try_start({}, fixture.now));
    request->response.fail(failure::executed(code::not_found, "no such cart"));
    request->complete(request->execution.started_at(), fixture.now);
    request.reset();
    CHECK(fixture.last().admission_outcome() == request_outcome::failed);
    CHECK(fixture.last().execution.is_complete());
  }
  SUBCASE("its deadline passes before execution") {
    auto request = fixture.admit();
    CHECK_FALSE(request->try_start({}, fixture.now + 3s));
    CHECK(fixture.shared_state.running.load() == 0);
    request.reset();
    CHECK(fixture.last().admission_outcome() == request_outcome::expired);
    CHECK(failure_of(fixture.last()).code == code::deadline_exceeded);
    CHECK(failure_of(fixture.last()).outcome == rpc::attempt_outcome::rejected);
  }
}

TEST_CASE("the time that a request is suspended is counted separately from its execution time") {
  admitted_request_fixture fixture;
  auto request = fixture.admit();
  CHECK(request->try_start({}, fixture.now + 2ms));
  request->execution.suspend(fixture.now + 5ms);
  CHECK(fixture.shared_state.running.load() == 1);
  request->complete(fixture.now + 90ms, fixture.now + 91ms);
  request.reset();
  CHECK(fixture.last().execution.timings().executing == 4ms);
  CHECK(fixture.last().execution.timings().suspended == 85ms);
  CHECK(fixture.shared_state.running.load() == 0);
}

TEST_CASE("a cancelled request is not executed and counts as timed out if it is near its deadline") {
  admitted_request_fixture fixture;
  SUBCASE("the caller cancels it well before the deadline") {
    auto request = fixture.admit();
    request->cancel();
    CHECK_FALSE(request->try_start({}, fixture.now + request->head.attempt.remaining / 2));
    CHECK(failure_of(*request).code == code::cancelled);
    request.reset();
    CHECK(fixture.last().admission_outcome() == request_outcome::expired);
  }
  SUBCASE("the caller times out first because its clock is slightly ahead") {
    auto request = fixture.admit();
    request->cancel();
    CHECK_FALSE(request->try_start({}, fixture.now + request->head.attempt.remaining * 99 / 100));
    CHECK(failure_of(*request).code == code::deadline_exceeded);
  }
}

TEST_CASE("a rejection has the status code of its reason and a redirect is not a rejection") {
  const auto draining = make_request({}, {});
  draining->response.fail(failure::rejected({admission::reject_reason::draining}, draining->head.kind()));
  CHECK(failure_of(*draining).code == code::unavailable);
  const auto overloaded = make_request({}, {});
  overloaded->response.fail(
      failure::rejected({admission::reject_reason::queue_timeout}, overloaded->head.kind()));
  CHECK(failure_of(*overloaded).code == code::resource_exhausted);
  CHECK(failure_of(*overloaded).outcome == rpc::attempt_outcome::rejected);
  const auto redirected = make_request({}, {});
  redirected->response.fail(failure::redirected_for_load());
  CHECK(redirected->response.rejection() == nullptr);
  CHECK(failure_of(*redirected).outcome == rpc::attempt_outcome::redirected);
  CHECK_FALSE(redirected->was_admitted());
}

TEST_CASE("only a refusal and a rejection by a rate limit are final, and neither was executed") {
  const auto refused = make_request({}, {}), rate_limited = make_request({}, {}),
             overloaded = make_request({}, {});
  refused->response.fail(failure::refused(code::permission_denied, "no"));
  rate_limited->response.fail(
      failure::rejected({admission::reject_reason::rate_limit}, rate_limited->head.kind()));
  overloaded->response.fail(
      failure::rejected({admission::reject_reason::in_flight_limit}, overloaded->head.kind()));
  for (auto* request : {refused.get(), rate_limited.get(), overloaded.get()}) {
    CHECK(failure_of(*request).outcome == rpc::attempt_outcome::rejected);
    CHECK(failure_of(*request).is_final == (request != overloaded.get()));
  }
}

TEST_CASE("callers behind the same gateway are separate flows") {
  const auto flow_of = [](const char* principal) {
    const auto request = make_request({}, {});
    request->head.caller = std::make_shared<const sender>(
        sender{.id = {{7}, {1}}, .name = principal, .forwarded_by = "gateway"});
    return request->head.flow();
  };
  CHECK(flow_of("ann") == flow_of("ann"));
  CHECK(flow_of("ann") != flow_of("bob"));
}
