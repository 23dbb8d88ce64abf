// One request on its way: what it asks, how it ended, and that it always comes back.
#include "server/incoming_request.hpp"

#include <memory>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "server/outbox.hpp"
#include "server/request_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using ending = admission::request_outcome;
using troupe::server::test::arrives;
using troupe::server::test::failure_of;
using executed = incoming_request::executed;

struct way {
  way() {
    home->open([] {}, [this](outbox::item request) { back.push_back(std::move(request)); });
  }
  request_ptr admit(const test::request_text& what = {}) {
    request_ptr request(arrives(what, now).release());
    request->admit(gauges, home);
    return request;
  }
  incoming_request& last() { return *back.back(); }

  time_point now{1000s};
  service_shared_state gauges{1};
  std::shared_ptr<outbox> home = std::make_shared<outbox>();
  std::vector<std::unique_ptr<incoming_request>> back;
};

}  // namespace

TEST_CASE("a request asks as its caller wrote it") {
  const time_point now{1000s};
  const auto it = arrives({.attempt = 9,
                           .number = 2,
                           .criticality = rpc::criticality::sheddable,
                           .bounce_at = 4,
                           .remaining = 3s},
                          now);
  const auto asking = it->as_arriving();
  CHECK(it->attempt() == attempt_id{9});
  CHECK(it->deadline() == now + 3s);
  CHECK(asking.criticality == rpc::criticality::sheddable);
  CHECK(it->kind() == rpc::attempt_kind::subsequent);
  CHECK(asking.bounce_at == 4);
  CHECK(asking.bytes == it->bytes());
  CHECK(asking.bytes > 0);
}

TEST_CASE("a request that was let in comes back from wherever it is dropped, and says how it ended") {
  way it;
  SUBCASE("before its turn") {
    it.admit().reset();
    REQUIRE(it.back.size() == 1);
    CHECK(it.last().ending() == ending::expired);
    CHECK_FALSE(it.last().was_completed());
    CHECK(failure_of(it.last()).code == code::unavailable);
    CHECK(failure_of(it.last()).how == wire::ending::refused);
  }
  SUBCASE("in the middle of its execution") {
    SUBCASE("by a node that stops") { it.gauges.stopping = true; }
    SUBCASE("by a service that dies") {}
    auto request = it.admit();
    CHECK(request->take_turn(nullptr, it.now + 1ms));
    CHECK(it.gauges.times.under_way().serving == 1);
    request.reset();
    REQUIRE(it.back.size() == 1);
    CHECK(it.gauges.times.under_way().serving == 0);
    CHECK(it.last().ending() == ending::failed);
    CHECK_FALSE(it.last().was_completed());
    // Only the first may go on elsewhere: the other one might end its next service as well.
    CHECK(failure_of(it.last()).how ==
          (it.gauges.stopping ? wire::ending::abandoned : wire::ending::executed));
  }
  SUBCASE("executed, with results") {
    auto request = it.admit();
    CHECK(request->take_turn(nullptr, it.now + 2ms));
    request->complete(request->began(), it.now + 5ms);
    request.reset();
    CHECK(it.last().ending() == ending::succeeded);
    CHECK(it.last().was_completed());
    CHECK(it.last().spent().waited == 2ms);
    CHECK(it.last().spent().worked == 3ms);
    CHECK(it.last().spent().awaited == 0ms);
  }
  SUBCASE("executed, with an error") {
    auto request = it.admit();
    CHECK(request->take_turn(nullptr, it.now));
    request->fail(code::not_found, "no such cart", executed::yes);
    request->complete(request->began(), it.now);
    request.reset();
    CHECK(it.last().ending() == ending::failed);
    CHECK(it.last().was_completed());
  }
  SUBCASE("out of time before its turn") {
    auto request = it.admit();
    CHECK_FALSE(request->take_turn(nullptr, it.now + 3s));
    CHECK(it.gauges.times.under_way().serving == 0);
    request.reset();
    CHECK(it.last().ending() == ending::expired);
    CHECK(failure_of(it.last()).code == code::deadline_exceeded);
    CHECK(failure_of(it.last()).how == wire::ending::refused);
  }
}

TEST_CASE("a request that awaited something between two turns tells it from its work") {
  way it;
  auto request = it.admit();
  CHECK(request->take_turn(nullptr, it.now + 2ms));
  request->suspend(it.now + 5ms);
  CHECK(it.gauges.times.under_way().serving == 1);
  CHECK(it.gauges.times.under_way().suspended == 1);
  it.gauges.times.resumed(it.now + 90ms);
  request->complete(it.now + 90ms, it.now + 91ms);
  request.reset();
  CHECK(it.last().spent().worked == 4ms);
  CHECK(it.last().spent().awaited == 85ms);
  CHECK(it.gauges.times.under_way().serving == 0);
}

TEST_CASE("a request that its caller gave up is not begun, and has expired where that was at its deadline") {
  way it;
  SUBCASE("withdrawn by its caller before its turn") {
    auto request = it.admit();
    request->cancel();
    CHECK_FALSE(request->take_turn(nullptr, it.now + request->allowed() / 2));
    CHECK(failure_of(*request).code == code::cancelled);
    request.reset();
    CHECK(it.last().ending() == ending::expired);
  }
  SUBCASE("given up by its caller, whose clock is a little ahead") {
    auto request = it.admit();
    request->cancel();
    CHECK_FALSE(request->take_turn(nullptr, it.now + request->allowed() * 99 / 100));
    CHECK(failure_of(*request).code == code::deadline_exceeded);
  }
}

TEST_CASE("a rejection has the code of its reason, and a bounce is not a rejection") {
  const auto draining = arrives({}, {});
  draining->reject({admission::reject_reason::draining});
  CHECK(failure_of(*draining).code == code::unavailable);
  const auto overloaded = arrives({}, {});
  overloaded->reject({admission::reject_reason::deadline_check});
  CHECK(failure_of(*overloaded).code == code::resource_exhausted);
  CHECK(failure_of(*overloaded).how == wire::ending::refused);
  const auto bounced = arrives({}, {});
  bounced->bounce();
  CHECK(bounced->rejection() == nullptr);
  CHECK(failure_of(*bounced).how == wire::ending::bounced);
  CHECK_FALSE(bounced->was_admitted());
}

TEST_CASE("the callers of one gateway are separate flows") {
  const auto flow_of = [](const char* principal) {
    const auto request = arrives({}, {});
    request->came_from(std::make_shared<const sender>(
        sender{.self = {{7}, {1}}, .name = principal, .forwarded_by = "gateway"}));
    return request->flow();
  };
  CHECK(flow_of("ann") == flow_of("ann"));
  CHECK(flow_of("ann") != flow_of("bob"));
}
