// Tests of `request_dispatcher` without sockets: admission, dispatch to the service's queue, and the
// response.
#include "server/request_dispatcher.hpp"

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "runtime/node_context.hpp"
#include "runtime/node_context_fixture.hpp"
#include "server/request_fixture.hpp"
#include "wire/aliasing.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using troupe::server::test::failure_of;
using troupe::server::test::make_request;
using troupe::server::test::request_params;

/// A dispatcher with one service and one in-process caller, whose responses are collected in `responses`.
struct dispatcher_fixture {
  explicit dispatcher_fixture(service_config config = {})
      : echo({.name = "test.Echo",
              .config = std::move(config),
              .authorizer = troupe::server::test::echo_authorizer()}) {
    echo.instances[0].queue = std::make_shared<runtime::run_queue>();
    echo.admission.lifecycle().on_launch(runtime::now());
    echo.admission.lifecycle().on_ready();
    local.caller = std::make_shared<const sender>(sender{{{7}, {1}}, "shop-1"});
    dispatcher.open([] {}, [this] { ++drain_notifications; });
  }
  ~dispatcher_fixture() { take_queued(); }  // Release the queued requests while the dispatcher exists.

  void send(const request_params& params = {}) {
    dispatcher.on_request(make_request(params, runtime::now()), local, &echo);
  }
  /// Removes and returns the requests in the service's queue.
  std::vector<request_ptr> take_queued() {
    std::vector<runtime::run_queue::item> items;
    echo.instances[0].queue->items().take(items);
    std::vector<request_ptr> requests;
    for (auto& item : items) {
      auto& queued = std::get<std::unique_ptr<runtime::queued_request, runtime::request_returner>>(item);
      requests.emplace_back(static_cast<incoming_request*>(queued.release()));
    }
    return requests;
  }
  wire::idl::Reply::Reader last_reply() {
    message = std::make_unique<wire::message>(responses.back(), wire::frame_limits{});
    return message->root().getReply();
  }

  runtime::actor_runtime engine;
  runtime::node_context shared = troupe::test::make_node_context(engine, "pay-2");
  std::vector<wire::frame> responses;
  time_point wake_time = never;
  int drain_notifications = 0;
  hosted_service echo;
  client_session local;
  node_usage usage{server_options()};
  request_dispatcher dispatcher{
      shared,
      engine.loop(),
      {},
      usage,
      {.send_local = [this](wire::frame response) { responses.push_back(std::move(response)); },
       .wake_by = [this](time_point deadline) { wake_time = deadline; }}};
  std::unique_ptr<wire::message> message;
};

}  // namespace

TEST_CASE("methods with the same sum of interface id and ordinal have separate statistics") {
  dispatcher_fixture fixture;
  fixture.echo.spec.authorizer = {
      std::make_shared<const security::authorization_policy>(),
      "test.Echo",
      {{.interface_id = UINT64_MAX, .ordinal = 1, .name = "slow"}, {.name = "echo"}}};
  const auto& methods = fixture.echo.spec.authorizer;
  fixture.send();
  CHECK(fixture.take_queued().at(0)->as_queued().method != methods.number_of(*methods.find(UINT64_MAX, 1)));
}

TEST_CASE("a request that only a stuck instance could serve is rejected instead of queued") {
  dispatcher_fixture fixture;
  fixture.echo.spec.choose_instance = [](const incoming_request&) { return 0u; };
  fixture.echo.instances[0].stuck = true;
  fixture.send();
  REQUIRE(fixture.responses.size() == 1);
  CHECK(fixture.last_reply().isFailure());
  CHECK_FALSE(fixture.last_reply().getFailure().getExecuted());
  CHECK(fixture.dispatcher.in_flight() == 0);
}

TEST_CASE("a queued request counts as in flight and its response carries a load report") {
  dispatcher_fixture fixture;
  fixture.send({.attempt = 3});
  fixture.send({.attempt = 4});
  CHECK(fixture.dispatcher.in_flight() == 2);
  CHECK(fixture.local.load_of(&fixture.echo) == 2);
  auto requests = fixture.take_queued();
  REQUIRE(requests.size() == 2);
  CHECK(requests[0]->caller_name() == "shop-1");
  CHECK(requests[0]->try_start({}, runtime::now()));
  requests[0]->complete(requests[0]->execution_start(), runtime::now());
  requests[0].reset();
  REQUIRE(fixture.responses.size() == 1);
  CHECK(fixture.drain_notifications == 0);
  CHECK(fixture.last_reply().getAttemptId() == 3);
  CHECK(fixture.last_reply().isResults());
  CHECK(fixture.last_reply().getLoad().getInFlight() == 2);  // Includes the completed request.
  CHECK(fixture.last_reply().getLoad().getConnectionInFlight() == 2);
  CHECK(fixture.dispatcher.in_flight() == 1);
  CHECK(fixture.local.load_of(&fixture.echo) == 1);
  CHECK(fixture.echo.admission.counters().requests == 2);
}

TEST_CASE("a long poll is in flight, but load reports leave it out") {
  dispatcher_fixture fixture;
  fixture.echo.spec.authorizer = {std::make_shared<const security::authorization_policy>(),
                                  "test.Echo",
                                  {{.name = "echo", .is_long_poll = true}}};
  fixture.send({.attempt = 3});
  fixture.send({.attempt = 4});
  CHECK(fixture.dispatcher.in_flight() == 2);
  auto requests = fixture.take_queued();
  CHECK(requests.at(0)->try_start({}, runtime::now()));
  requests[0]->complete(requests[0]->execution_start(), runtime::now() + 1s);
  requests[0].reset();
  const auto load = fixture.last_reply().getLoad();
  CHECK(load.getInFlight() == 0);
  CHECK(load.getConnectionInFlight() == 0);
  CHECK(load.getServiceMicros() == 0);
}

TEST_CASE("a request that is not admitted gets an immediate response with a load report") {
  dispatcher_fixture fixture({.max_in_flight = 2});
  SUBCASE("the node does not host the service") {
    fixture.dispatcher.on_request(make_request({}, runtime::now()), fixture.local, nullptr);
    CHECK(code_from_wire(fixture.last_reply().getFailure().getCode()) == code::unavailable);
    CHECK_FALSE(fixture.last_reply().getLoad().getDraining());
  }
  SUBCASE("the node is draining") {
    fixture.dispatcher.drain(never);
    fixture.send();
    CHECK(code_from_wire(fixture.last_reply().getFailure().getCode()) == code::unavailable);
    CHECK(fixture.last_reply().getLoad().getDraining());
  }
  SUBCASE("the service is at its in-flight limit") {
    fixture.send();
    fixture.send();
    fixture.send();
    CHECK(code_from_wire(fixture.last_reply().getFailure().getCode()) == code::resource_exhausted);
    CHECK(fixture.last_reply().getLoad().getOverloaded());
    CHECK(fixture.last_reply().getLoad().getInFlight() == 2);
    CHECK_FALSE(fixture.last_reply().getFailure().getNoRetry());
    fixture.send({.number = 2});
    CHECK(fixture.last_reply().getFailure().getNoRetry());
  }
  SUBCASE("the queue has reached the request's redirect threshold") {
    fixture.send();
    fixture.dispatcher.on_request(make_request({.redirect_threshold = 1}, runtime::now() + 1ms),
                                  fixture.local, &fixture.echo);
    CHECK(fixture.last_reply().getFailure().getRedirected());
    CHECK(fixture.last_reply().getLoad().getInFlight() == 1);
    CHECK(fixture.echo.admission.counters().redirected == 1);
  }
}

TEST_CASE("a drain completes and notifies the server when the last request finishes") {
  dispatcher_fixture fixture;
  fixture.send();
  fixture.dispatcher.drain(never);
  CHECK_FALSE(fixture.dispatcher.is_drained(runtime::now()));
  fixture.take_queued().clear();
  CHECK(fixture.drain_notifications == 1);
  CHECK(fixture.dispatcher.is_drained(runtime::now()));
}

TEST_CASE("a request whose connection has closed is cancelled and gets no response") {
  dispatcher_fixture fixture;
  fixture.send();
  fixture.dispatcher.on_session_closed(fixture.local);
  auto requests = fixture.take_queued();
  CHECK(requests.at(0)->cancelled());
  requests.clear();
  CHECK(fixture.responses.empty());
  CHECK(fixture.dispatcher.in_flight() == 0);
  CHECK(fixture.echo.admission.counters().expired == 1);
}

TEST_CASE("a handler that overruns its deadline releases its in-flight slot and is reported as overdue") {
  dispatcher_fixture fixture({.max_in_flight = 2});
  const auto is_full = [&] {
    const auto before = fixture.responses.size();
    fixture.send({.criticality = rpc::criticality::critical});
    return fixture.responses.size() > before;
  };
  fixture.send({.attempt = 1, .criticality = rpc::criticality::critical, .remaining = 1s});
  fixture.send({.attempt = 2, .criticality = rpc::criticality::critical, .remaining = 1h});
  auto requests = fixture.take_queued();
  CHECK(requests.at(0)->try_start({}, runtime::now()));
  CHECK(is_full());
  // The first request is 500 ms past its deadline. It counts against `max_in_flight` until it is 1 s past.
  fixture.dispatcher.release_overdue_slots(fixture.local, runtime::now() + 1500ms);
  CHECK(is_full());
  fixture.dispatcher.release_overdue_slots(fixture.local, runtime::now() + 3s);
  CHECK(make_report(fixture.echo, runtime::now()).overdue == 1);
  CHECK(make_report(fixture.echo, runtime::now()).in_flight == 1);
  CHECK_FALSE(is_full());
  CHECK(is_full());
  requests.clear();
  CHECK(make_report(fixture.echo, runtime::now()).overdue == 0);
  CHECK(make_report(fixture.echo, runtime::now()).in_flight == 1);
  CHECK(fixture.local.load_of(&fixture.echo) == 1);
}

TEST_CASE("a request that the queue rejects is released and counted by reason") {
  dispatcher_fixture fixture;
  fixture.send();
  fixture.take_queued().at(0)->reject({.reason = admission::reject_reason::priority_shedding, .count = 12});
  CHECK(fixture.dispatcher.in_flight() == 0);
  CHECK(fixture.last_reply().getLoad().getOverloaded());
  CHECK_FALSE(fixture.last_reply().getFailure().getExecuted());
  const auto& counters = fixture.echo.admission.counters();
  CHECK(counters.total_rejected() == 1);
  CHECK(counters.expired == 0);
  CHECK(
      counters.rejected[static_cast<std::size_t>(admission::reject_reason::priority_shedding)].latest.count ==
      12);
}

TEST_CASE("an injected fault delays or fails requests") {
  dispatcher_fixture fixture;
  fixture.echo.admission.set_fault({.delay = 50ms});
  fixture.send();
  CHECK(fixture.take_queued().empty());
  CHECK(fixture.wake_time == fixture.dispatcher.next_delivery());
  fixture.dispatcher.deliver_due(fixture.wake_time - 1ms);
  CHECK(fixture.take_queued().empty());
  fixture.dispatcher.deliver_due(fixture.wake_time);
  CHECK(fixture.dispatcher.next_delivery() == never);
  {
    const auto delayed = fixture.take_queued();
    REQUIRE(delayed.size() == 1);
    CHECK(delayed[0]->as_queued().arrived == delayed[0]->arrived() + 50ms);
  }
  fixture.echo.admission.set_fault({.fail_percent = 100});
  fixture.send();
  CHECK(fixture.last_reply().getFailure().getExecuted());
  CHECK(fixture.echo.admission.counters().failed == 1);
}

TEST_CASE("an injected delay is reported as suspension, so that callers learn to avoid the replica") {
  dispatcher_fixture fixture;
  fixture.echo.admission.set_fault({.delay = 50ms});
  fixture.send();
  fixture.dispatcher.deliver_due(fixture.wake_time);
  const auto requests = fixture.take_queued();
  auto& request = *requests.at(0);
  REQUIRE(request.try_start({}, request.arrived() + 52ms));
  request.complete(request.execution_start(), request.execution_start() + 1ms);
  CHECK(request.timings().queued == 2ms);
  CHECK(request.timings().executing == 1ms);
  CHECK(request.timings().suspended == 50ms);
}

TEST_CASE("results above the message size limit are replaced by an error") {
  dispatcher_fixture fixture;
  fixture.shared.connection_limits.frames.max_message_size = 1u << 10;
  fixture.send({.attempt = 5});
  auto requests = fixture.take_queued();
  CHECK(requests.at(0)->try_start({}, runtime::now()));
  requests[0]->results().initAs<capnp::Text>(2000);
  requests[0]->complete(requests[0]->execution_start(), runtime::now());
  requests.clear();
  CHECK(fixture.last_reply().getAttemptId() == 5);
  CHECK(code_from_wire(fixture.last_reply().getFailure().getCode()) == code::resource_exhausted);
  CHECK(fixture.last_reply().getFailure().getExecuted());
  CHECK(fixture.last_reply().getLoad().getInFlight() == 1);
}

namespace {

/// Gives the fixture's caller a memory budget of 8 MiB.
std::shared_ptr<peer_budget> limit_caller(dispatcher_fixture& fixture) {
  auto limited = *fixture.local.caller;
  limited.budget =
      std::make_shared<peer_budget>(8u << 20, 1u << 20, std::make_shared<runtime::budget>(1u << 30));
  fixture.local.caller = std::make_shared<const sender>(limited);
  return limited.budget;
}

}  // namespace

TEST_CASE("a request waits outside the in-flight limit while its caller has unread responses") {
  dispatcher_fixture fixture;
  const auto budget = limit_caller(fixture);
  fixture.send({.remaining = 60s});
  auto unread = charge_peer(budget, &peer_budget::responses, 3u << 20);
  auto first = fixture.take_queued();
  const auto deadline = first.at(0)->deadline();
  CHECK_FALSE(first[0]->try_start({}, runtime::now()));
  first.clear();
  CHECK(fixture.responses.empty());
  CHECK(fixture.echo.admission.in_flight() == 0);
  CHECK(fixture.dispatcher.in_flight() == 1);  // A graceful shutdown would still wait for this request.
  CHECK(fixture.wake_time == fixture.dispatcher.next_delivery());
  fixture.dispatcher.deliver_due(fixture.dispatcher.next_delivery());
  CHECK(fixture.take_queued().empty());
  unread.resize(0);
  fixture.dispatcher.deliver_due(fixture.dispatcher.next_delivery());
  auto second = fixture.take_queued();
  REQUIRE(second.size() == 1);
  CHECK(second[0]->deadline() == deadline);
  REQUIRE(second[0]->try_start({}, runtime::now()));
  second[0]->complete(runtime::now(), runtime::now());
  second.clear();
  CHECK(fixture.last_reply().isResults());
  CHECK(fixture.echo.admission.counters().requests == 1);
  CHECK(fixture.echo.admission.in_flight() == 0);
  CHECK(budget->requests.used() == 0);
  CHECK(fixture.dispatcher.next_delivery() == never);
}

TEST_CASE("the error for a caller over its memory budget names the option") {
  dispatcher_fixture fixture;
  const auto budget = limit_caller(fixture);
  SUBCASE("a new request is rejected without being executed") {
    const auto streams = charge_peer(budget, &peer_budget::requests, 4u << 20);
    fixture.send();
    CHECK_FALSE(fixture.last_reply().getFailure().getExecuted());
  }
  SUBCASE("the response of a handler that was already running is discarded") {
    fixture.send({.remaining = 60s});
    auto running = fixture.take_queued();
    REQUIRE(running.at(0)->try_start({}, runtime::now()));
    const auto unread = charge_peer(budget, &peer_budget::responses, 9u << 20);
    running[0]->results().initAs<capnp::Data>(100'000);
    running[0]->complete(runtime::now(), runtime::now());
    running.clear();
    CHECK(fixture.last_reply().getFailure().getAbandoned());
  }
  const auto failure = fixture.last_reply().getFailure();
  CHECK(failure.getCode() == static_cast<std::uint16_t>(code::resource_exhausted));
  CHECK(std::string(failure.getMessage()).find("server.max_peer_bytes") != std::string::npos);
}

TEST_CASE("a request with aliased pointers fails before any handler sees it") {
  dispatcher_fixture fixture;
  capnp::MallocMessageBuilder message(8192);
  wire::test::fill_aliased(message.initRoot<wire::idl::Frame>().initRequest().getParams());
  const auto now = runtime::now();
  fixture.dispatcher.on_request(
      std::make_unique<incoming_request>(wire::copy_to_frame(message), wire::frame_limits{}, now),
      fixture.local, &fixture.echo);
  CHECK(fixture.take_queued().empty());
  CHECK(fixture.last_reply().getFailure().getCode() == static_cast<std::uint16_t>(code::invalid_argument));
}

TEST_CASE("a stream pauses while its client has unread responses even if it has credit") {
  dispatcher_fixture fixture;
  const auto budget = limit_caller(fixture);
  fixture.send({.remaining = 60s});
  auto running = fixture.take_queued();
  REQUIRE(running.at(0)->try_start({}, runtime::now()));
  const auto handler_queue = std::make_shared<runtime::run_queue>();
  const runtime::run_queue::scope handler(handler_queue);
  const auto run_continuations = [&] {
    std::vector<runtime::run_queue::item> items;
    handler_queue->items().take(items);
    for (auto& item : items) runtime::run_queue::run_continuation(item);
  };
  const auto stream = std::make_shared<result_stream>(*running[0]);
  stream->enable_items();
  stream->open();
  run_continuations();
  REQUIRE(stream->has_capacity());
  auto unread = charge_peer(budget, &peer_budget::responses, 3u << 20);
  CHECK_FALSE(stream->has_capacity());
  bool resumed = false;
  stream->when_ready([&] { resumed = true; });
  fixture.dispatcher.deliver_due(fixture.dispatcher.next_delivery());
  run_continuations();
  CHECK_FALSE(resumed);
  unread.resize(0);
  fixture.dispatcher.deliver_due(fixture.dispatcher.next_delivery());
  run_continuations();
  CHECK(resumed);
  stream->close();
}

TEST_CASE("reusing an attempt id cancels its open stream and neither stream outlives the connection") {
  dispatcher_fixture fixture;
  auto session = std::make_unique<client_session>();
  session->caller = fixture.local.caller;
  const auto handler_queue = std::make_shared<runtime::run_queue>();
  const runtime::run_queue::scope handler(handler_queue);
  std::vector<request_ptr> requests;
  std::vector<std::shared_ptr<result_stream>> streams;
  for (int i = 0; i < 2; ++i) {
    fixture.dispatcher.on_request(make_request({.attempt = 5, .remaining = 60s}, runtime::now()), *session,
                                  &fixture.echo);
    auto& request = *requests.emplace_back(std::move(fixture.take_queued().at(0)));
    REQUIRE(request.try_start({}, runtime::now()));
    streams.push_back(std::make_shared<result_stream>(request));
    streams.back()->enable_items();
    streams.back()->open();
  }
  CHECK(requests[0]->cancelled());
  CHECK_FALSE(requests[1]->cancelled());
  fixture.dispatcher.on_session_closed(*session);
  session.reset();
  for (const auto& request : requests) REQUIRE(request->dispatch.session == nullptr);
  const auto response_count = fixture.responses.size();
  for (const auto& stream : streams) stream->close();
  requests.clear();
  CHECK(fixture.responses.size() == response_count);
  CHECK(fixture.echo.shared_state.streams == 0);
  // The queued callbacks refer to the streams, and the streams refer to the queue. Empty the queue to break
  // this reference cycle.
  std::vector<runtime::run_queue::item> posted;
  handler_queue->items().take(posted);
}
