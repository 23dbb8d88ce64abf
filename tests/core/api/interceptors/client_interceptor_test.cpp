// Tests client interceptors: their order, what they see and can change, and what happens if they misbehave.
#include <atomic>
#include <cstddef>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/interceptor.hpp>

#include "core/api/interceptors/kiosk.hpp"

namespace kiosk {
namespace {

TEST_CASE("client interceptors nest, with the node's outside the service's, and skip troupe.Admin") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call(recorder(events, "a")), on_call(recorder(events, "b"))};
    sim.options.interceptors.client_by_service["kiosk.Kiosk"] = {on_call(recorder(events, "c"))};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    CHECK(text_of(kiosk.ask("fail").result().wait()) == "NOT_FOUND: no such form");
    CHECK(std::exchange(events, {}) ==
          journal{"a>", "b>", "c>", "fail", "c<NOT_FOUND", "b<NOT_FOUND", "a<NOT_FOUND"});
    CHECK_FALSE(sim[0].client<Kiosk>("kiosk.Other").ask("x").timeout(10ms).result().wait());
    CHECK(std::exchange(events, {}).size() == 4);
    CHECK(sim.client<admin::Admin>().members().result().wait());
    CHECK(events.empty());
  });
}

TEST_CASE("a client interceptor that is registered for troupe.Admin sees only its calls") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client_by_service["troupe.Admin"] = {on_call(recorder(events, "admin"))};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    CHECK(kiosk.ask("x").result().wait());
    CHECK(sim.client<admin::Admin>().members().result().wait());
    CHECK(events == journal{"x", "admin>", "admin<OK"});
  });
}

TEST_CASE("a client interceptor can fetch a token with a call, however the intercepted call was sent") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call([](context& ctx, intercepted_call& call) -> task<> {
      const auto token = co_await ctx.client<Kiosk>().ask(ctx, "secret").result();
      call.add_metadata("token", call.metadata("user") + ":" + token.value());
      co_await call.proceed();
    })};
    const auto kiosk = with_metadata(sim.host<kiosk_service>(1, &events), "user", "ann");
    CHECK(text_of(kiosk.ask("token").result().wait()) == "ann:secret");
    sim.run(1, [&](std::size_t) -> task<> {
      const auto reply = co_await kiosk.ask("token").result();
      CHECK(text_of(reply) == "ann:secret");
    });
    // A call from a completion callback is intercepted too.
    kiosk.ask("token").then([&events, kiosk](auto) {
      kiosk.ask("token").then([&events](auto reply) { events.push_back(text_of(reply)); });
    });
    CHECK(sim.eventually([&] { return events.back() == "ann:secret"; }));
    CHECK(events.size() == 9);
  });
}

TEST_CASE("a client interceptor sees the end user of a call") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call([&](context&, intercepted_call& call) -> task<> {
      co_await call.proceed();
      events.push_back(call.user() != nullptr ? call.user()->principal_name() : "no user");
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    CHECK(kiosk.ask("x").as_user(end_user("ann")).result().wait());
    CHECK(kiosk.ask("x").result().wait());
    CHECK(events == journal{"x", "user:ann", "x", "no user"});
  });
}

TEST_CASE("a client interceptor can fail a call before or after it is sent") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call([](context& ctx, intercepted_call& call) -> task<> {
      if (call.metadata("fail") == "before") call.fail(code::unauthenticated, "no token");
      if (call.metadata("fail") == "context") co_return ctx.fail(code::unauthenticated, "no token");
      const auto finished = co_await with_timeout(500ms, call.proceed()).result();
      if (!finished) call.fail(code::aborted, "impatient");
      if (call.metadata("fail") == "after") call.fail(code::data_loss, call.failure()->message + "!");
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    for (const auto* const time : {"before", "context"}) {
      const auto unsent = kiosk.ask("x").metadata("fail", time).result().wait();
      CHECK(text_of(unsent) == "UNAUTHENTICATED: no token");
      CHECK_FALSE(unsent.error().may_have_executed);
    }
    CHECK(read_to_end(kiosk.ticks(1, 0).metadata("fail", "before").result().wait()).second ==
          code::unauthenticated);
    const auto replaced = kiosk.ask("fail").metadata("fail", "after").result().wait();
    CHECK(text_of(replaced) == "DATA_LOSS: no such form!");
    CHECK(replaced.error().may_have_executed);
    CHECK(replaced.error().attempts.size() == 1);
    const auto start = sim.now();
    CHECK(text_of(kiosk.ask("slow").result().wait()) == "ABORTED: impatient");
    CHECK(sim.now() - start < 600ms);
    CHECK(events == journal{"fail", "slow"});
    CHECK(count_in_log(sim, "interceptor") == 0);
  });
}

TEST_CASE("a faulty client interceptor fails its own call, with a log line, and nothing else") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call([&](context&, intercepted_call& call) -> task<> {
      const auto fault = call.metadata("fault");
      if (fault == "forget") co_return;
      if (fault == "crash") throw std::runtime_error("no token");
      if (fault == "hang") co_await hang(events);
      co_await call.proceed();
      if (fault == "late") call.add_metadata("token", "secret");
      if (fault == "linger") co_await hang(events);
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    const auto expect = [&](const char* fault, code status, const std::string& complaint, journal steps) {
      CAPTURE(fault);
      events.clear();
      const auto start = sim.now();
      CHECK(status_of(kiosk.ask("x").metadata("fault", fault).result().wait()) == status);
      CHECK(sim.now() - start < 2010ms);
      CHECK(events == steps);
      CHECK(count_in_log(sim, "kiosk.Kiosk.ask: client interceptor 1 of 1 " + complaint) == 1);
      CHECK(kiosk.ask("x").result().wait());
      sim.wait(1100ms);  // the log has a rate limit
    };
    expect("forget", code::internal, "returned without an outcome", {});
    expect("crash", code::internal, "threw an exception: no token", {});
    expect("late", code::internal, "threw an exception: add_metadata() was called after", {"x"});
    expect("hang", code::deadline_exceeded, "was still waiting at the deadline, before", {"destroyed"});
    expect("linger", code::deadline_exceeded, "was still waiting at the deadline, after", {"x", "destroyed"});
  });
}

TEST_CASE("a call that times out at its replica is not blamed on a client interceptor") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call(recorder(events, "a"))};
    const auto reply = sim.host<kiosk_service>(1, &events).ask("slow").timeout(100ms).result().wait();
    CHECK(reply.error().attempts.size() == 1);
    CHECK(events == journal{"a>", "slow", "a<DEADLINE_EXCEEDED"});
    CHECK(count_in_log(sim, "interceptor") == 0);
  });
}

TEST_CASE("cancelling a call completes it at once, even while a client interceptor waits") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call([&](context&, intercepted_call& call) -> task<> {
      KJ_DEFER(events.push_back("done"));
      if (call.metadata("wait") == "sleep") co_await troupe::sleep(1s);
      if (call.metadata("wait") == "stubborn") co_await uninterruptible(troupe::sleep(1s));
      co_await call.proceed();
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    const auto cancel = [&](const char* wait) {
      {
        const auto pending = kiosk.ask("slow").metadata("wait", wait).start([&events](auto reply) {
          events.push_back(to_string(status_of(reply)));
        });
        sim.wait(100ms);
      }
      sim.wait(10ms);
      events.push_back("later");
      sim.wait(3s);
      return std::exchange(events, {});
    };
    CHECK(cancel("sleep") == journal{"done", "CANCELLED", "later"});
    CHECK(cancel("stubborn") == journal{"CANCELLED", "later", "done"});
    CHECK(cancel("none") == journal{"slow", "done", "CANCELLED", "later"});
    CHECK(count_in_log(sim, "interceptor") == 0);
  });
}

TEST_CASE("a client interceptor sees how a stream ended, and may then wait for one more timeout") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call([&](context& ctx, intercepted_call& call) -> task<> {
      CHECK(call.is_streaming());
      const auto status = co_await call.proceed();
      const auto audit = co_await ctx.client<Kiosk>().ask(ctx, to_string(status)).result();
      CHECK(audit);
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    CHECK(read_to_end(kiosk.ticks(5, 0).result().wait()) == std::pair(5, code::ok));
    CHECK(read_to_end(kiosk.ticks(20, 0).result().wait()) == std::pair(12, code::out_of_range));
    CHECK(read_to_end(kiosk.ticks(0, 0).result().wait()) == std::pair(0, code::ok));
    sim.wait(10ms);
    CHECK(kiosk.ticks(5, 0).result().wait());  // destroying the response cancels the stream
    sim.wait(10ms);
    auto upload = kiosk.count().result().wait();
    CHECK(upload.finish().result().wait());
    sim.wait(10ms);
    CHECK(events == journal{"OK", "OUT_OF_RANGE", "OK", "CANCELLED", "OK"});
  });
}

TEST_CASE("client interceptors run again for a resumed stream, and the first run sees its end") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {on_call([&](context&, intercepted_call& call) -> task<> {
      co_await troupe::sleep(10ms);
      const auto status = co_await call.proceed();
      events.push_back((call.resumes_stream() ? "resumed " : "ended ") + to_string(status));
    })};
    auto ticks = sim.host<kiosk_service>(2, &events).ticks(10, 0).result().wait();
    CHECK(ticks.next().wait());
    sim.kill(sim[0].self().node == ticks.replica() ? 0 : 1);
    CHECK(read_to_end(std::move(ticks)) == std::pair(9, code::ok));
    CHECK(sim.eventually([&] { return events == journal{"resumed OK", "ended OK"}; }));
  });
}

TEST_CASE("calls keep their order through client interceptors that do not wait") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.client = {
        on_call([](context&, intercepted_call& call) -> task<> { co_await call.proceed(); })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    journal expected;
    for (int i = 0; i < 50; ++i) kiosk.ask(expected.emplace_back(std::to_string(i))).then([](auto) {});
    CHECK(sim.eventually([&] { return events == expected; }));
  });
}

TEST_CASE("every intercepted call completes once when its node stops, and the interceptor is freed") {
  journal events;
  std::atomic<int> arrived{0}, failed{0};
  auto interceptor = on_call([&](context&, intercepted_call& call) -> task<> {
    if (call.metadata("hang") == "after") co_await call.proceed();
    ++arrived;
    if (!call.metadata("hang").empty()) co_await std::suspend_always();
    co_await call.proceed();
  });
  const std::weak_ptr<client_interceptor> observer = interceptor;
  testing::cluster nodes;
  nodes.options.interceptors.client = {std::move(interceptor)};
  nodes.host<kiosk_service>(1, &events);
  const auto kiosk = nodes[0].client<Kiosk>();
  const auto absent = nodes[0].client<Kiosk>("kiosk.Absent");
  const auto count = [&failed](auto reply) { failed += reply ? 0 : 1; };
  kiosk.ask("x").timeout(1h).metadata("hang", "before").then(count);
  kiosk.ask("fail").timeout(1h).metadata("hang", "after").then(count);
  absent.ask("x").timeout(1h).then(count);
  REQUIRE(nodes.eventually([&] { return arrived == 3; }));
  for (int i = 0; i < 100; ++i) absent.ask("x").timeout(1h).then(count);
  const auto owners = observer.use_count();
  nodes.drain(0);
  CHECK(failed == 103);
  CHECK(text_of(kiosk.ask("x").result().wait()) == "UNAVAILABLE: this node has stopped");
  CHECK(observer.use_count() == owners - 1);
}

}  // namespace
}  // namespace kiosk
