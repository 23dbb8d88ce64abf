// The way of a request through the server, from its caller to its service's queue and back, without links.
#include "server/request_dispatcher.hpp"

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "runtime/environment_fixture.hpp"
#include "runtime/node_context.hpp"
#include "server/request_fixture.hpp"
#include "wire/aliasing.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using troupe::server::test::arrives;
using troupe::server::test::failure_of;
using troupe::server::test::request_text;

/// A dispatcher with one service, one caller in this process, and what it was answered.
struct dispatcher_fixture {
  explicit dispatcher_fixture(service_config how = {})
      : echo({.name = "test.Echo",
              .how = std::move(how),
              .authorizer = troupe::server::test::echo_authorizer()}) {
    echo.instances[0].queue = std::make_shared<runtime::run_queue>();
    echo.core.life().launched(runtime::now());
    echo.core.life().began();
    local.node = std::make_shared<const sender>(sender{{{7}, {1}}, "shop-1"});
    local.features = wire::feature_set::all();
    dispatcher.open([] {}, [this] { ++left_in_drain; });
  }
  ~dispatcher_fixture() { take(); }  // what is left is handed back while there is a dispatcher

  void send(const request_text& what = {}) {
    dispatcher.on_request(arrives(what, runtime::now()), local, &echo);
  }
  /// What waits in the service's queue.
  std::vector<request_ptr> take() {
    std::vector<runtime::run_queue::item> items;
    echo.instances[0].queue->items().take(items);
    std::vector<request_ptr> requests;
    for (auto& each : items) {
      auto& queued = std::get<std::unique_ptr<runtime::queued_request, runtime::hand_back>>(each);
      requests.emplace_back(static_cast<incoming_request*>(queued.release()));
    }
    return requests;
  }
  wire::idl::Reply::Reader answer() {
    message = std::make_unique<wire::message>(answers.back(), wire::frame_limits{});
    return message->root().getReply();
  }

  runtime::actor_runtime engine{1};
  runtime::node_context shared = troupe::test::environment_of(engine, "pay-2");
  std::vector<wire::frame> answers;
  time_point woken = never;
  int left_in_drain = 0;
  hosted_service echo;
  client_session local;
  request_dispatcher dispatcher{
      shared,
      {},
      {.local_answer = [this](wire::frame answer) { answers.push_back(std::move(answer)); },
       .wake_by = [this](time_point at) { woken = at; }}};
  std::unique_ptr<wire::message> message;
};

}  // namespace

TEST_CASE("methods with the same sum of interface id and ordinal have their own statistics") {
  dispatcher_fixture fixture;
  fixture.echo.spec.authorizer = {
      std::make_shared<const security::authorization_policy>(),
      "test.Echo",
      {{.interface_id = UINT64_MAX, .ordinal = 1, .name = "slow"}, {.name = "echo"}}};
  const auto& methods = fixture.echo.spec.authorizer;
  fixture.send();
  CHECK(fixture.take().at(0)->as_queued(0).method != methods.number_of(*methods.find(UINT64_MAX, 1)));
}

TEST_CASE("a request goes to its service's queue, counts as in flight, and its answer brings the load") {
  dispatcher_fixture it;
  it.send({.attempt = 3});
  it.send({.attempt = 4});
  CHECK(it.dispatcher.in_flight() == 2);
  CHECK(it.local.in_flight_of(&it.echo) == 2);
  auto waiting = it.take();
  REQUIRE(waiting.size() == 2);
  CHECK(waiting[0]->caller_name() == "shop-1");
  CHECK(waiting[0]->take_turn(nullptr, runtime::now()));
  waiting[0]->complete(waiting[0]->began(), runtime::now());
  waiting[0].reset();
  REQUIRE(it.answers.size() == 1);
  CHECK(it.left_in_drain == 0);
  CHECK(it.answer().getAttemptId() == 3);
  CHECK(it.answer().isResults());
  CHECK(it.answer().getLoad().getInFlight() == 2);  // itself included
  CHECK(it.answer().getLoad().getConnectionInFlight() == 2);
  CHECK(it.dispatcher.in_flight() == 1);
  CHECK(it.local.in_flight_of(&it.echo) == 1);
  CHECK(it.echo.core.counters().requests == 2);
}

TEST_CASE("who is not let in is answered at once, with the load") {
  dispatcher_fixture it({.max_in_flight = 2});
  SUBCASE("its service is not here") {
    it.dispatcher.on_request(arrives({}, runtime::now()), it.local, nullptr);
    CHECK(code_from_wire(it.answer().getFailure().getCode()) == code::unavailable);
    CHECK_FALSE(it.answer().getLoad().getDraining());
  }
  SUBCASE("the node drains") {
    it.dispatcher.drain(never);
    it.send();
    CHECK(code_from_wire(it.answer().getFailure().getCode()) == code::unavailable);
    CHECK(it.answer().getLoad().getDraining());
  }
  SUBCASE("the service is full") {
    it.send();
    it.send();
    it.send();
    CHECK(code_from_wire(it.answer().getFailure().getCode()) == code::resource_exhausted);
    CHECK(it.answer().getLoad().getOverloaded());
    CHECK(it.answer().getLoad().getInFlight() == 2);
    CHECK_FALSE(it.answer().getFailure().getNoRetry());
    it.send({.number = 2});
    CHECK(it.answer().getFailure().getNoRetry());
  }
  SUBCASE("it meets more others than it wants to, who wait") {
    it.send();
    it.send({.bounce_at = 1});
    CHECK(it.answer().getFailure().getRedirected());
    CHECK(it.answer().getLoad().getInFlight() == 1);
    CHECK(it.echo.core.counters().redirected == 1);
  }
}

TEST_CASE("a drain is over when the last request has left, and whoever waits for that is told") {
  dispatcher_fixture it;
  it.send();
  it.dispatcher.drain(never);
  CHECK_FALSE(it.dispatcher.drained(runtime::now()));
  it.take().clear();
  CHECK(it.left_in_drain == 1);
  CHECK(it.dispatcher.drained(runtime::now()));
}

TEST_CASE("whose link was made without bouncing is let in, whatever its requests say") {
  dispatcher_fixture it;
  it.local.features = wire::feature_set::all().without(wire::feature::redirects);
  it.send();
  it.send({.bounce_at = 1});
  CHECK(it.answers.empty());
  CHECK(it.dispatcher.in_flight() == 2);
}

TEST_CASE("a request whose link has gone is executed or not, and answered to nobody") {
  dispatcher_fixture it;
  it.send();
  it.dispatcher.forget(it.local);
  auto waiting = it.take();
  CHECK(waiting.at(0)->cancelled());
  waiting.clear();
  CHECK(it.answers.empty());
  CHECK(it.dispatcher.in_flight() == 0);
  CHECK(it.echo.core.counters().expired == 1);
}

TEST_CASE("a handler that goes on beyond its request's deadline frees the room, and is told") {
  dispatcher_fixture it({.max_in_flight = 2});
  const auto full = [&] {
    const auto before = it.answers.size();
    it.send({.criticality = rpc::criticality::critical});
    return it.answers.size() > before;
  };
  it.send({.attempt = 1, .criticality = rpc::criticality::critical, .remaining = 1s});
  it.send({.attempt = 2, .criticality = rpc::criticality::critical, .remaining = 1h});
  auto waiting = it.take();
  CHECK(waiting.at(0)->take_turn(nullptr, runtime::now()));
  CHECK(full());
  it.dispatcher.free_overdue(it.local, runtime::now() + 1500ms);  // it may be on its way back
  CHECK(full());
  it.dispatcher.free_overdue(it.local, runtime::now() + 3s);
  CHECK(report_of(it.echo, runtime::now()).overdue == 1);
  CHECK(report_of(it.echo, runtime::now()).in_flight == 1);
  CHECK_FALSE(full());
  CHECK(full());
  waiting.clear();
  CHECK(report_of(it.echo, runtime::now()).overdue == 0);
  CHECK(report_of(it.echo, runtime::now()).in_flight == 1);
  CHECK(it.local.in_flight_of(&it.echo) == 1);
}

TEST_CASE("a request that the queue rejects is released, and counted with its reason") {
  dispatcher_fixture fixture;
  fixture.send();
  fixture.take().at(0)->reject({.reason = admission::reject_reason::priority_shedding, .count = 12});
  CHECK(fixture.dispatcher.in_flight() == 0);
  CHECK(fixture.answer().getLoad().getOverloaded());
  CHECK_FALSE(fixture.answer().getFailure().getExecuted());
  const auto& counters = fixture.echo.core.counters();
  CHECK(counters.total_rejected() == 1);
  CHECK(counters.expired == 0);
  CHECK(
      counters.rejected[static_cast<std::size_t>(admission::reject_reason::priority_shedding)].latest.count ==
      12);
}

TEST_CASE("an injected fault holds requests back, or fails them") {
  dispatcher_fixture it;
  it.echo.core.set_fault({.delay = 50ms});
  it.send();
  CHECK(it.take().empty());
  CHECK(it.woken == it.dispatcher.next_delivery());
  it.dispatcher.deliver_due(it.woken - 1ms);
  CHECK(it.take().empty());
  it.dispatcher.deliver_due(it.woken);
  CHECK(it.dispatcher.next_delivery() == never);
  {
    const auto delayed = it.take();
    REQUIRE(delayed.size() == 1);
    CHECK(delayed[0]->as_queued(0).arrived == delayed[0]->arrived() + 50ms);
  }
  it.echo.core.set_fault({.fail_percent = 100});
  it.send();
  CHECK(it.answer().getFailure().getExecuted());
  CHECK(it.echo.core.counters().failed == 1);
}

TEST_CASE("results over the frame's limit are answered with an error in their place") {
  dispatcher_fixture it;
  it.shared.links.frames.max_message_size = 1u << 10;
  it.send({.attempt = 5});
  auto waiting = it.take();
  CHECK(waiting.at(0)->take_turn(nullptr, runtime::now()));
  waiting[0]->results().initAs<capnp::Text>(2000);
  waiting[0]->complete(waiting[0]->began(), runtime::now());
  waiting.clear();
  CHECK(it.answer().getAttemptId() == 5);
  CHECK(code_from_wire(it.answer().getFailure().getCode()) == code::resource_exhausted);
  CHECK(it.answer().getFailure().getExecuted());
  CHECK(it.answer().getLoad().getInFlight() == 1);
}

namespace {

/// Gives the fixture's caller a memory budget of 8 MiB.
std::shared_ptr<peer_budget> limit_caller(dispatcher_fixture& fixture) {
  auto limited = *fixture.local.node;
  limited.budget =
      std::make_shared<peer_budget>(8u << 20, 1u << 20, std::make_shared<node_backlog>(1u << 30));
  fixture.local.node = std::make_shared<const sender>(limited);
  return limited.budget;
}

}  // namespace

TEST_CASE("a request waits outside the in-flight limit while its caller has unread responses") {
  dispatcher_fixture it;
  const auto budget = limit_caller(it);
  it.send({.remaining = 60s});
  memory_charge unread(budget, memory_use::responses, 3u << 20);
  auto first = it.take();
  const auto deadline = first.at(0)->deadline();
  CHECK_FALSE(first[0]->take_turn(nullptr, runtime::now()));
  first.clear();
  CHECK(it.answers.empty());
  CHECK(it.echo.core.in_flight() == 0);
  CHECK(it.dispatcher.in_flight() == 1);  // a drain waits for it
  CHECK(it.woken == it.dispatcher.next_delivery());
  it.dispatcher.deliver_due(it.dispatcher.next_delivery());
  CHECK(it.take().empty());
  unread.set(0);
  it.dispatcher.deliver_due(it.dispatcher.next_delivery());
  auto second = it.take();
  REQUIRE(second.size() == 1);
  CHECK(second[0]->deadline() == deadline);
  REQUIRE(second[0]->take_turn(nullptr, runtime::now()));
  second[0]->complete(runtime::now(), runtime::now());
  second.clear();
  CHECK(it.answer().isResults());
  CHECK(it.echo.core.counters().requests == 1);
  CHECK(it.echo.core.in_flight() == 0);
  CHECK(budget->used(memory_use::requests) == 0);
  CHECK(it.dispatcher.next_delivery() == never);
}

TEST_CASE("the error for a caller over its memory budget names the option") {
  dispatcher_fixture it;
  const auto budget = limit_caller(it);
  SUBCASE("a new request is not executed") {
    const memory_charge streams(budget, memory_use::requests, 4u << 20);
    it.send();
    CHECK_FALSE(it.answer().getFailure().getExecuted());
  }
  SUBCASE("the response of a handler that was already running is lost") {
    it.send({.remaining = 60s});
    auto running = it.take();
    REQUIRE(running.at(0)->take_turn(nullptr, runtime::now()));
    const memory_charge unread(budget, memory_use::responses, 9u << 20);
    running[0]->results().initAs<capnp::Data>(100'000);
    running[0]->complete(runtime::now(), runtime::now());
    running.clear();
    CHECK(it.answer().getFailure().getAbandoned());
  }
  const auto failure = it.answer().getFailure();
  CHECK(failure.getCode() == static_cast<std::uint16_t>(code::resource_exhausted));
  CHECK(std::string(failure.getMessage()).find("server.max_peer_bytes") != std::string::npos);
}

TEST_CASE("a request with aliased pointers fails before any handler sees it") {
  dispatcher_fixture it;
  capnp::MallocMessageBuilder message(8192);
  wire::test::fill_aliased(message.initRoot<wire::idl::Frame>().initRequest().getParams());
  const auto now = runtime::now();
  it.dispatcher.on_request(
      std::make_unique<incoming_request>(wire::copy_to_frame(message), wire::frame_limits{}, now), it.local,
      &it.echo);
  CHECK(it.take().empty());
  CHECK(it.answer().getFailure().getCode() == static_cast<std::uint16_t>(code::invalid_argument));
}

TEST_CASE("a stream waits while its reader has unread responses, whatever credit it has") {
  dispatcher_fixture it;
  const auto budget = limit_caller(it);
  it.send({.remaining = 60s});
  auto running = it.take();
  REQUIRE(running.at(0)->take_turn(nullptr, runtime::now()));
  const auto turns = std::make_shared<runtime::run_queue>();
  const runtime::run_queue::scope handler(turns);
  const auto run_turns = [&] {
    std::vector<runtime::run_queue::item> items;
    turns->items().take(items);
    for (auto& item : items) runtime::run_queue::go_on(item);
  };
  const auto stream = std::make_shared<result_stream>(*running[0]);
  stream->give_items();
  stream->open();
  run_turns();
  REQUIRE(stream->has_room());
  memory_charge unread(budget, memory_use::responses, 3u << 20);
  CHECK_FALSE(stream->has_room());
  bool resumed = false;
  stream->when_ready([&] { resumed = true; });
  it.dispatcher.deliver_due(it.dispatcher.next_delivery());
  run_turns();
  CHECK_FALSE(resumed);
  unread.set(0);
  it.dispatcher.deliver_due(it.dispatcher.next_delivery());
  run_turns();
  CHECK(resumed);
  stream->close();
}

TEST_CASE("reusing the attempt id of an open stream ends that stream, and neither outlives the link") {
  dispatcher_fixture it;
  auto link = std::make_unique<client_session>();
  link->node = it.local.node;
  link->features = it.local.features;
  const auto turns = std::make_shared<runtime::run_queue>();
  const runtime::run_queue::scope handler(turns);
  std::vector<request_ptr> requests;
  std::vector<std::shared_ptr<result_stream>> streams;
  for (int i = 0; i < 2; ++i) {
    it.dispatcher.on_request(arrives({.attempt = 5, .remaining = 60s}, runtime::now()), *link, &it.echo);
    auto& request = *requests.emplace_back(std::move(it.take().at(0)));
    REQUIRE(request.take_turn(nullptr, runtime::now()));
    streams.push_back(std::make_shared<result_stream>(request));
    streams.back()->give_items();
    streams.back()->open();
  }
  CHECK(requests[0]->cancelled());
  CHECK_FALSE(requests[1]->cancelled());
  it.dispatcher.forget(*link);
  link.reset();
  for (const auto& request : requests) REQUIRE(request->notes.from == nullptr);
  const auto answered = it.answers.size();
  for (const auto& stream : streams) stream->close();
  requests.clear();
  CHECK(it.answers.size() == answered);
  CHECK(it.echo.streams == 0);
  std::vector<runtime::run_queue::item> posted;  // they refer to the streams, which refer to the queue
  turns->items().take(posted);
}
