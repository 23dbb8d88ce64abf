// Tests `when_all` and `when_quorum` against a fake router that holds each call until the test completes it.
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/combinators.hpp>
#include <troupe/when_quorum.hpp>

#include "router/channel.hpp"
#include "router/outgoing_call.hpp"
#include "wire/call.hpp"

using namespace troupe;

namespace {

using any_call = call<capnp::AnyPointer>;

class fake_channel final : public router::channel {
 public:
  void submit(router::call_ptr call) override {
    held.push_back(std::move(call));
    if (respond_immediately) respond(held.size() - 1, "at once");
  }
  void cancel(router::call_ptr call) override {
    for (std::size_t i = 0; i < held.size(); ++i)
      if (held[i] == call) fail(i, "withdrawn"), ++cancelled;
  }
  void post(std::function<void()>) override {}
  void post_stream_command(router::stream_command) override {}
  bool is_on_event_loop() const override { return false; }
  bool is_in_this_process() const override { return true; }

  void respond(std::size_t index, const std::string& text) {
    wire::reply_envelope reply;
    reply.results().setAs<capnp::Text>(text);
    auto message = wire::open(wire::copy_to_frame(reply.message()), {}).value();
    const auto results = wire::read_reply(*message).value().results;
    held[index]->succeed(std::move(message), results);
    router::outgoing_call::finish(std::exchange(held[index], nullptr));
  }
  void fail(std::size_t index, const std::string& text) {
    call_error failure;
    failure.code = code::unavailable;
    failure.message = text;
    held[index]->fail(std::move(failure));
    router::outgoing_call::finish(std::exchange(held[index], nullptr));
  }

  std::vector<router::call_ptr> held;
  bool respond_immediately = false;
  int cancelled = 0;
};

/// Stands in for a service's actor. It provides the run queue on which handlers resume, and the channel
/// through which they send calls to the router.
struct fake_actor {
  std::shared_ptr<fake_channel> channel = std::make_shared<fake_channel>();
  std::shared_ptr<runtime::run_queue> queue = std::make_shared<runtime::run_queue>();
  std::vector<std::weak_ptr<router::outgoing_call>> created_calls;

  any_call make_call() {
    auto outgoing = std::make_shared<router::outgoing_call>();
    outgoing->init({"test.Service", 1, 0}, "ask");
    created_calls.push_back(outgoing);
    return any_call({std::move(outgoing), channel});
  }
  std::vector<any_call> make_calls(int count) {
    std::vector<any_call> calls;
    for (int i = 0; i < count; ++i) calls.push_back(make_call());
    return calls;
  }
  void start(task<>& handler) const {
    const runtime::run_queue::scope queue_scope(queue);
    handler.start([](void*) {}, nullptr);
  }
  void run_queued() {
    const runtime::run_queue::scope queue_scope(queue);
    std::vector<runtime::run_queue::item> items;
    queue->items().take(items);
    for (auto& item : items) {
      const auto call = std::get<std::shared_ptr<runtime::completed_call>>(item);
      call->resume(call);
    }
  }
  bool are_all_calls_destroyed() const {
    for (const auto& created : created_calls)
      if (!created.expired()) return false;
    return true;
  }
};

std::string text_of(const response<capnp::AnyPointer>& reply) {
  return reply ? std::string(reply->getAs<capnp::Text>().cStr()) : "failed: " + reply.error().message;
}

task<> await_all(std::vector<any_call> calls, std::vector<std::string>& results) {
  std::vector<outcome_call<capnp::AnyPointer>> outcomes;
  for (auto& unsent : calls) outcomes.push_back(std::move(unsent).result());
  for (const auto& reply : co_await when_all(std::move(outcomes))) results.push_back(text_of(reply));
  results.emplace_back("end");
}

task<> await_both(any_call first_call, any_call second_call, std::vector<std::string>& results) {
  auto [first, second] = co_await when_all(std::move(first_call), std::move(second_call));
  results = {text_of(first), text_of(second), "end"};
}

task<> await_quorum(std::size_t quorum, std::vector<any_call> calls, std::vector<std::string>& results) {
  for (const auto& reply : co_await when_quorum(quorum, std::move(calls)).result())
    results.push_back(reply ? text_of(*reply) : "-");
  results.emplace_back("end");
}

using text_list = std::vector<std::string>;

}  // namespace

TEST_CASE("when_all starts all calls before it waits and returns the responses in call order") {
  fake_actor actor;
  text_list results;
  auto handler = await_all(actor.make_calls(3), results);
  actor.start(handler);
  REQUIRE(actor.channel->held.size() == 3);
  actor.channel->respond(2, "c");
  actor.channel->respond(0, "a");
  actor.run_queued();
  CHECK(results.empty());
  actor.channel->respond(1, "b");
  actor.run_queued();
  CHECK(results == text_list{"a", "b", "c", "end"});
  CHECK(handler.done());
  CHECK(actor.are_all_calls_destroyed());
}

TEST_CASE("when_all keeps waiting for the other calls after one fails") {
  fake_actor actor;
  text_list results;
  auto handler = await_all(actor.make_calls(2), results);
  actor.start(handler);
  actor.channel->fail(0, "nobody there");
  actor.run_queued();
  CHECK(results.empty());
  actor.channel->respond(1, "b");
  actor.run_queued();
  CHECK(results == text_list{"failed: nobody there", "b", "end"});
  CHECK(actor.are_all_calls_destroyed());
}

TEST_CASE("when_all completes immediately if there are no calls") {
  fake_actor actor;
  text_list results;
  auto handler = await_all({}, results);
  actor.start(handler);
  CHECK(results == text_list{"end"});
}

TEST_CASE("when_all handles calls that complete while they are being submitted") {
  fake_actor actor;
  actor.channel->respond_immediately = true;
  text_list results;
  auto handler = await_all(actor.make_calls(2), results);
  actor.start(handler);
  actor.run_queued();
  CHECK(results == text_list{"at once", "at once", "end"});
}

TEST_CASE("when_all with separate arguments returns a tuple") {
  fake_actor actor;
  text_list results;
  auto handler = await_both(actor.make_call(), actor.make_call(), results);
  actor.start(handler);
  actor.channel->respond(1, "second");
  actor.run_queued();
  CHECK(results.empty());
  actor.channel->respond(0, "first");
  actor.run_queued();
  CHECK(results == text_list{"first", "second", "end"});
  CHECK(actor.are_all_calls_destroyed());
}

TEST_CASE("destroying a handler that waits in when_all leaks no calls") {
  fake_actor actor;
  text_list results;
  {
    auto vector_handler = await_all(actor.make_calls(2), results);
    auto tuple_handler = await_both(actor.make_call(), actor.make_call(), results);
    actor.start(vector_handler);
    actor.start(tuple_handler);
    actor.channel->respond(0, "early");
    actor.channel->respond(2, "early");
    actor.run_queued();
  }
  actor.channel->respond(1, "late");
  actor.channel->respond(3, "late");
  actor.run_queued();
  CHECK(results.empty());
  CHECK(actor.are_all_calls_destroyed());
}

TEST_CASE("when_quorum cancels the remaining calls once the quorum is reached") {
  fake_actor actor;
  text_list results;
  auto handler = await_quorum(2, actor.make_calls(3), results);
  actor.start(handler);
  actor.channel->respond(2, "c");
  actor.run_queued();
  CHECK(results.empty());
  actor.channel->respond(0, "a");
  actor.run_queued();
  CHECK(results == text_list{"a", "-", "c", "end"});
  CHECK(actor.channel->cancelled == 1);
  actor.run_queued();
  CHECK(actor.are_all_calls_destroyed());
}

TEST_CASE("when_quorum cancels the remaining calls once the quorum is unreachable") {
  fake_actor actor;
  text_list results;
  auto handler = await_quorum(2, actor.make_calls(3), results);
  actor.start(handler);
  actor.channel->fail(0, "away");
  actor.run_queued();
  CHECK(results.empty());
  actor.channel->fail(1, "gone");
  actor.run_queued();
  CHECK(results == text_list{"failed: away", "failed: gone", "-", "end"});
  CHECK(actor.channel->cancelled == 1);
  actor.run_queued();
  CHECK(actor.are_all_calls_destroyed());
}

TEST_CASE("when_quorum handles immediate responses and a quorum of zero or more than all calls") {
  fake_actor actor;
  actor.channel->respond_immediately = true;
  text_list results;
  auto first = await_quorum(0, actor.make_calls(2), results);
  actor.start(first);
  CHECK(results == text_list{"-", "-", "end"});
  auto second = await_quorum(1, actor.make_calls(2), results = {});
  actor.start(second);
  actor.run_queued();
  CHECK(results == text_list{"at once", "-", "end"});
  auto all = await_quorum(9, actor.make_calls(2), results = {});
  actor.start(all);
  actor.run_queued();
  CHECK(results == text_list{"-", "-", "end"});
}

TEST_CASE("a handler cannot ignore the failure of a call, also inside a combinator") {
  using handler_function = task<> (*)(fake_actor&);
  for (const auto run : std::initializer_list<handler_function>{
           [](fake_actor& actor) -> task<> { co_await actor.make_call(); },
           [](fake_actor& actor) -> task<> { (void)co_await when_all(actor.make_calls(2)); },
           [](fake_actor& actor) -> task<> { co_await when_any(actor.make_call(), actor.make_call()); },
           [](fake_actor& actor) -> task<> { co_await when_quorum(2, actor.make_calls(2)); },
           [](fake_actor& actor) -> task<> { co_await uninterruptible(actor.make_call()); }}) {
    fake_actor actor;
    auto handler = run(actor);
    actor.start(handler);
    actor.channel->fail(0, "declined");
    if (actor.channel->held.size() > 1) actor.channel->respond(1, "fine");
    actor.run_queued();
    REQUIRE(handler.failure());
    CHECK_THROWS_AS(std::rethrow_exception(handler.failure()), call_failed);
  }
}

TEST_CASE("when_quorum yields the values that make up the quorum, and fails if it has too few calls") {
  fake_actor actor;
  text_list results;
  const auto collect = [&](int calls) -> task<> {
    for (const auto& reply : co_await when_quorum(2, actor.make_calls(calls)))
      results.push_back(text_of(reply));
  };
  auto handler = collect(3), impossible = collect(1);
  actor.start(handler);
  actor.channel->fail(1, "away");
  actor.channel->respond(2, "c");
  actor.channel->respond(0, "a");
  actor.run_queued();
  CHECK(results == text_list{"a", "c"});
  actor.start(impossible);
  CHECK(impossible.failure());
}

TEST_CASE("destroying a handler that waits in when_quorum cancels all of its calls") {
  fake_actor actor;
  text_list results;
  {
    auto handler = await_quorum(1, actor.make_calls(3), results);
    actor.start(handler);
  }
  CHECK(actor.channel->cancelled == 3);
  actor.run_queued();
  CHECK(results.empty());
  CHECK(actor.are_all_calls_destroyed());
}
