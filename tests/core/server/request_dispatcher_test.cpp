// Tests of `request_dispatcher` without sockets: admission, dispatch to the service's queue, and the
// response.
#include "server/request_dispatcher.hpp"

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "core/runtime/node_context_fixture.hpp"
#include "core/server/request_fixture.hpp"
#include "core/wire/aliasing.hpp"
#include "core/wire/forged_message.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "runtime/node_context.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using troupe::server::test::failure_of;
using troupe::server::test::make_request;
using troupe::server::test::request_params;

security::authorizer authorizer_for(const std::vector<security::authorizer::method_declaration>& methods) {
  return {std::make_shared<const security::authorization_policy>(), "test.Echo", methods};
}

/// A dispatcher with one service and one in-process caller, whose responses are collected in `responses`.
struct dispatcher_fixture {
  explicit dispatcher_fixture(service_config config = {},
                              security::authorizer methods = troupe::server::test::echo_authorizer(),
                              instance_chooser choose_instance = {})
      : echo({.name = "test.Echo",
              .config = std::move(config),
              .authorizer = std::move(methods),
              .choose_instance = std::move(choose_instance)}) {
    echo.instances[0].queue = std::make_shared<runtime::run_queue>();
    echo.admission.phase = admission::service_phase::serving;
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
  /// The result is valid until the next call of this function or of `last_failure`.
  wire::reply last_reply() {
    message = std::make_unique<wire::message>(responses.back(), wire::frame_limits{});
    return wire::read_reply(*message).value();
  }
  wire::failure last_failure() { return last_reply().failed.value(); }

  runtime::actor_runtime engine;
  runtime::node_context shared = troupe::test::make_node_context(engine, "pay-2");
  std::vector<wire::frame> responses;
  time_point wake_time = never;
  int drain_notifications = 0;
  hosted_service echo;
  client_session local;
  node_usage usage{{shared.memory}};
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
  dispatcher_fixture fixture(
      {}, authorizer_for({{.interface_id = UINT64_MAX, .ordinal = 1, .name = "slow"}, {.name = "echo"}}));
  fixture.send();
  const auto requests = fixture.take_queued();
  CHECK(requests.at(0)->head.method->full_name == "test.Echo.echo");
  CHECK(requests.at(0)->head.as_queued().method != fixture.echo.find_method({UINT64_MAX, 1})->number);
}

TEST_CASE("a request for an unknown method is not executed and may be retried") {
  dispatcher_fixture fixture({}, authorizer_for({{.ordinal = 1, .name = "other"}}));
  fixture.send();
  CHECK(fixture.last_failure().code == code::unimplemented);
  CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::rejected);
  CHECK_FALSE(fixture.last_failure().is_final);
}

TEST_CASE("a request that only a stuck instance could serve is rejected instead of queued") {
  dispatcher_fixture fixture({}, troupe::server::test::echo_authorizer(),
                             [](const incoming_request&) { return 0u; });
  fixture.echo.instances[0].stuck = true;
  fixture.send();
  REQUIRE(fixture.responses.size() == 1);
  CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::rejected);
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
  CHECK(requests[0]->head.caller->name == "shop-1");
  CHECK(requests[0]->try_start({}, runtime::now()));
  requests[0]->complete(requests[0]->execution.started_at(), runtime::now());
  requests[0].reset();
  REQUIRE(fixture.responses.size() == 1);
  CHECK(fixture.drain_notifications == 0);
  CHECK(fixture.last_reply().attempt.value == 3);
  CHECK_FALSE(fixture.last_reply().failed);
  CHECK(fixture.last_reply().load.in_flight == 2);  // Includes the completed request.
  CHECK(fixture.last_reply().load.caller_in_flight == 2);
  CHECK(fixture.dispatcher.in_flight() == 1);
  CHECK(fixture.local.load_of(&fixture.echo) == 1);
  CHECK(fixture.echo.admission.counters().requests == 2);
}

TEST_CASE("a long poll is in flight, but load reports leave it out") {
  dispatcher_fixture fixture({}, authorizer_for({{.name = "echo", .is_long_poll = true}}));
  fixture.send({.attempt = 3});
  fixture.send({.attempt = 4});
  CHECK(fixture.dispatcher.in_flight() == 2);
  auto requests = fixture.take_queued();
  CHECK(requests.at(0)->try_start({}, runtime::now()));
  requests[0]->complete(requests[0]->execution.started_at(), runtime::now() + 1s);
  requests[0].reset();
  const auto load = fixture.last_reply().load;
  CHECK(load.in_flight == 0);
  CHECK(load.caller_in_flight == 0);
  CHECK(load.recent.service_time == 0s);
}

TEST_CASE("a request that is not admitted gets an immediate response with a load report") {
  dispatcher_fixture fixture({.max_in_flight = 2});
  SUBCASE("the node does not host the service") {
    fixture.dispatcher.on_request(make_request({}, runtime::now()), fixture.local, nullptr);
    CHECK(fixture.last_failure().code == code::unavailable);
    CHECK_FALSE(fixture.last_reply().load.has(rpc::load_flag::draining));
  }
  SUBCASE("the node is draining") {
    fixture.dispatcher.drain(never);
    fixture.send();
    CHECK(fixture.last_failure().code == code::unavailable);
    CHECK(fixture.last_reply().load.has(rpc::load_flag::draining));
  }
  SUBCASE("the service is at its in-flight limit") {
    fixture.send();
    fixture.send();
    fixture.send();
    CHECK(fixture.last_failure().code == code::resource_exhausted);
    CHECK(fixture.last_reply().load.has(rpc::load_flag::overloaded));
    CHECK(fixture.last_reply().load.in_flight == 2);
    CHECK(fixture.last_failure().advice == rpc::retry_advice::may_retry);
    fixture.send({.number = 2});
    CHECK(fixture.last_failure().advice == rpc::retry_advice::do_not_retry);
  }
  SUBCASE("the queue has reached the request's redirect threshold") {
    fixture.send();
    fixture.dispatcher.on_request(make_request({.redirect_threshold = 1}, runtime::now() + 1ms),
                                  fixture.local, &fixture.echo);
    CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::redirected);
    CHECK(fixture.last_reply().load.in_flight == 1);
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
  fixture.dispatcher.release_overdue_slots(fixture.local.requests, runtime::now() + 1500ms);
  CHECK(is_full());
  fixture.dispatcher.release_overdue_slots(fixture.local.requests, runtime::now() + 3s);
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
  fixture.take_queued().at(0)->response.fail(failure::rejected(
      {.reason = admission::reject_reason::queue_timeout, .count = 12}, rpc::attempt_kind::first));
  CHECK(fixture.dispatcher.in_flight() == 0);
  CHECK(fixture.last_reply().load.has(rpc::load_flag::overloaded));
  CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::rejected);
  const auto& counters = fixture.echo.admission.counters();
  for (std::size_t i = 0; i < counters.rejected.size(); ++i)
    CHECK(counters.rejected[i].count ==
          (i == static_cast<std::size_t>(admission::reject_reason::queue_timeout) ? 1 : 0));
  CHECK(counters.expired == 0);
  CHECK(counters.rejected[static_cast<std::size_t>(admission::reject_reason::queue_timeout)].latest.count ==
        12);
}

TEST_CASE("an injected fault delays or fails requests") {
  dispatcher_fixture fixture;
  fixture.echo.admission.fault = {.delay = 50ms};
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
    CHECK(delayed[0]->head.as_queued().arrived == delayed[0]->head.arrived + 50ms);
  }
  fixture.echo.admission.fault = {.fail_percent = 100};
  fixture.send();
  CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::responded);
  CHECK(fixture.echo.admission.counters().failed == 1);
}

TEST_CASE("an injected delay is reported as suspension, so that callers learn to avoid the replica") {
  dispatcher_fixture fixture;
  fixture.echo.admission.fault = {.delay = 50ms};
  fixture.send();
  fixture.dispatcher.deliver_due(fixture.wake_time);
  const auto requests = fixture.take_queued();
  auto& request = *requests.at(0);
  REQUIRE(request.try_start({}, request.head.arrived + 52ms));
  request.complete(request.execution.started_at(), request.execution.started_at() + 1ms);
  CHECK(request.execution.timings().queued == 2ms);
  CHECK(request.execution.timings().executing == 1ms);
  CHECK(request.execution.timings().suspended == 50ms);
}

TEST_CASE("results above the message size limit are replaced by an error") {
  dispatcher_fixture fixture;
  fixture.shared.connection_limits.frames.max_message_size = 1u << 10;
  fixture.send({.attempt = 5});
  auto requests = fixture.take_queued();
  CHECK(requests.at(0)->try_start({}, runtime::now()));
  requests[0]->response.results().initAs<capnp::Text>(2000);
  requests[0]->complete(requests[0]->execution.started_at(), runtime::now());
  requests.clear();
  CHECK(fixture.last_reply().attempt.value == 5);
  CHECK(fixture.last_failure().code == code::resource_exhausted);
  CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::responded);
  CHECK(fixture.last_failure().is_message_public);
  CHECK(fixture.last_reply().load.in_flight == 1);
  const auto& counts = fixture.echo.method_stats.methods().at(0).counts_by_code;
  CHECK(counts[static_cast<std::size_t>(code::ok)] == 0);
  CHECK(counts[static_cast<std::size_t>(code::resource_exhausted)] == 1);
}

namespace {

/// Gives the fixture's caller a memory budget of 8 MiB.
std::shared_ptr<peer_budget> limit_caller(dispatcher_fixture& fixture) {
  auto limited = *fixture.local.caller;
  limited.budget = std::make_shared<peer_budget>(8u << 20, 1u << 20, fixture.usage.memory);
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
  const auto deadline = first.at(0)->head.deadline();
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
  CHECK(second[0]->head.deadline() == deadline);
  REQUIRE(second[0]->try_start({}, runtime::now()));
  second[0]->complete(runtime::now(), runtime::now());
  second.clear();
  CHECK_FALSE(fixture.last_reply().failed);
  CHECK(fixture.echo.admission.counters().requests == 1);
  CHECK(fixture.echo.admission.in_flight() == 0);
  CHECK(budget->requests.used() == 0);
  CHECK(fixture.dispatcher.next_delivery() == never);
}

TEST_CASE("the error for a caller over its memory budget names the option") {
  dispatcher_fixture fixture;
  const auto budget = limit_caller(fixture);
  SUBCASE("a new request is rejected without being executed") {
    const auto others = charge_peer(budget, &peer_budget::requests, 4u << 20);
    fixture.send();
    CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::rejected);
  }
  SUBCASE("the response of a handler that was already running is discarded") {
    fixture.send({.remaining = 60s});
    auto running = fixture.take_queued();
    REQUIRE(running.at(0)->try_start({}, runtime::now()));
    const auto unread = charge_peer(budget, &peer_budget::responses, 9u << 20);
    running[0]->response.results().initAs<capnp::Data>(100'000);
    running[0]->complete(runtime::now(), runtime::now());
    running.clear();
    CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::lost);
  }
  const auto failure = fixture.last_failure();
  CHECK(failure.code == code::resource_exhausted);
  CHECK(failure.message.find("max_memory_bytes") != std::string::npos);
}

TEST_CASE("a request with aliased pointers fails before any handler sees it") {
  dispatcher_fixture fixture;
  wire::test::forged_request message({"test.Echo"}, 1, {.first_words = 8192});
  wire::test::fill_aliased(message.payload());
  const auto now = runtime::now();
  fixture.dispatcher.on_request(
      std::make_unique<incoming_request>(wire::copy_to_frame(message), wire::frame_limits{}, now),
      fixture.local, &fixture.echo);
  CHECK(fixture.take_queued().empty());
  CHECK(fixture.last_failure().code == code::invalid_argument);
  CHECK(fixture.last_failure().outcome == rpc::attempt_outcome::rejected);
  CHECK(fixture.last_failure().is_final);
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
