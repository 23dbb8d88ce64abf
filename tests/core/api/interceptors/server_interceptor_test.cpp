// Tests server interceptors: their order, what they see and can change, and what happens if they misbehave.
#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/interceptor.hpp>

#include "core/api/interceptors/kiosk.hpp"

namespace kiosk {
namespace {

std::string text_param(const intercepted_request& request) {
  return request.params().get("text").as<capnp::Text>().cStr();
}

void respond_with(context& ctx, const char* text) { ctx.respond(Kiosk::AskResults{.text = text}); }

TEST_CASE("server interceptors nest, with the node's outside the service's, and see the final status") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request(recorder(events, "a")), on_request(recorder(events, "b"))};
    sim.add("kiosk", 1, [&events](node& host) {
      host.host<kiosk_service>({.interceptors = {on_request(recorder(events, "c"))}}, &events);
      host.host<kiosk_service>({.name = "kiosk.Other"}, &events);
    });
    const auto kiosk = sim.client<Kiosk>();
    CHECK(text_of(kiosk.ask("slow").result().wait()) == "slow");
    CHECK(std::exchange(events, {}) == journal{"a>", "b>", "c>", "slow", "c<OK", "b<OK", "a<OK"});
    CHECK(text_of(kiosk.ask("throw").result().wait()) ==
          "INTERNAL: the handler threw an exception: out of ink");
    CHECK(std::exchange(events, {}).back() == "a<INTERNAL");
    CHECK_FALSE(sim[0].client<Kiosk>("kiosk.Other").ask("fail").result().wait());
    CHECK(events == journal{"a>", "b>", "fail", "b<NOT_FOUND", "a<NOT_FOUND"});
  });
}

TEST_CASE("only the interceptors that are registered for troupe.Admin see its requests") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request(recorder(events, "all"))};
    sim.options.interceptors.admin = {on_request(recorder(events, "admin"))};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    events.clear();
    CHECK(sim.client<admin::Admin>().members().result().wait());
    CHECK(kiosk.ask("x").result().wait());
    CHECK(events == journal{"admin>", "admin<OK", "all>", "x", "all<OK"});
  });
}

TEST_CASE("a server interceptor sees the service, the method and the parameters") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request([&](context&, intercepted_request& request) -> task<> {
      events = {std::string(request.service()), std::string(request.method()), text_param(request),
                request.params_as<Kiosk::AskParams>().value().text};
      CHECK_FALSE(request.is_streaming());
      CHECK_FALSE(request.failure());
      co_await request.proceed();
      events.push_back(request.failure().value().message);
    })};
    CHECK_FALSE(sim.host<kiosk_service>(1, &events).ask("fail").result().wait());
    CHECK(events == journal{"kiosk.Kiosk", "ask", "fail", "fail", "fail", "no such form"});
  });
}

TEST_CASE("a server interceptor can replace the outcome, but not whether the handler ran") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request([](context& ctx, intercepted_request& request) -> task<> {
      const auto text = text_param(request);
      if (text == "denied") ctx.fail(code::permission_denied, "no");
      co_await request.proceed();
      if (text == "fail") respond_with(ctx, "fallback");
      if (text == "throw") ctx.fail(code::unknown, "hidden");
      if (text == "late") ctx.reject(code::unavailable, "too late");
    })};
    const auto kiosk = sim.host<kiosk_service>(2, &events);
    CHECK(text_of(kiosk.ask("denied").result().wait()) == "PERMISSION_DENIED: no");
    CHECK(text_of(kiosk.ask("fail").result().wait()) == "fallback");
    CHECK(text_of(kiosk.ask("throw").result().wait()) == "UNKNOWN: hidden");
    CHECK(kiosk.ask("late").result().wait().error().may_have_executed);
    CHECK(events == journal{"fail", "throw", "late"});
  });
}

TEST_CASE("a faulty server interceptor fails its own request, with a log line, and nothing else") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request(recorder(events, "outer")),
                                       on_request([&](context&, intercepted_request& request) -> task<> {
                                         const auto text = text_param(request);
                                         if (text == "forget") co_return;
                                         if (text == "crash") throw restart_service("no rules");
                                         if (text == "hang") co_await hang(events);
                                         if (text == "doze") co_await troupe::sleep(1h);
                                         co_await request.proceed();
                                         if (text == "twice") co_await request.proceed();
                                         if (text == "linger") co_await hang(events);
                                       })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    const auto expect = [&](const char* text, code status, const std::string& complaint, journal steps) {
      CAPTURE(text);
      const auto line = ": server interceptor 2 of 2 " + complaint;
      const auto lines_before = count_in_log(sim, line);
      events.clear();
      CHECK(status_of(kiosk.ask(text).result().wait()) == status);
      sim.wait(1100ms);  // the log has a rate limit
      steps.insert(steps.begin(), "outer>");
      steps.push_back("outer<" + to_string(status));
      CHECK(events == steps);
      CHECK(count_in_log(sim, line) == lines_before + 1);
      CHECK(kiosk.ask("x").result().wait());
    };
    expect("forget", code::internal, "returned without an outcome", {});
    expect("crash", code::internal, "threw an exception: no rules", {});
    expect("twice", code::internal, "threw an exception: proceed() was awaited twice", {"twice"});
    expect("hang", code::deadline_exceeded, "was still waiting at the deadline, before", {"destroyed"});
    expect("doze", code::deadline_exceeded, "was still waiting at the deadline, before", {});
    expect("linger", code::deadline_exceeded, "was still waiting at the deadline, after",
           {"linger", "destroyed"});
    CHECK(count_in_log(sim, "kiosk.Kiosk: ask, called by") == 6);
  });
}

TEST_CASE("the handler does not run if the request was cancelled while an interceptor waited") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request([&](context&, intercepted_request& request) -> task<> {
      co_await uninterruptible(troupe::sleep(1s));
      const auto status = co_await request.proceed();
      events.push_back(to_string(status));
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    {
      const auto pending = kiosk.ask("x").start([](auto) {});
      sim.wait(500ms);
    }
    sim.wait(1s);
    CHECK(events == journal{"CANCELLED"});
  });
}

TEST_CASE("a cancellation interrupts the handler unless proceed is uninterruptible") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request([&](context& ctx, intercepted_request& request) -> task<> {
      auto rest = ctx.metadata("protect").empty() ? request.proceed() : uninterruptible(request.proceed());
      const auto status = co_await std::move(rest);
      events.push_back(to_string(status));
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    for (const auto* const protect : {"", "yes"}) {
      CHECK_FALSE(kiosk.ask("event").metadata("protect", protect).timeout(100ms).result().wait());
      sim.wait(2s);
    }
    CHECK(events == journal{"event", "CANCELLED", "event", "OK"});
  });
}

TEST_CASE("a service restarts without waiting for the interceptors of the request that asked for it") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request([&](context&, intercepted_request& request) -> task<> {
      co_await request.proceed();
      if (request.failure()) co_await hang(events);
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    CHECK(status_of(kiosk.ask("restart").result().wait()) == code::internal);
    CHECK(events == journal{"restart", "destroyed"});
    CHECK(kiosk.ask("x").result().wait());
  });
}

TEST_CASE("a server interceptor wraps a whole stream, and may then wait for one more timeout") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request([&](context& ctx, intercepted_request& request) -> task<> {
      CHECK(request.is_streaming());
      if (ctx.metadata("then") == "deny") co_return ctx.fail(code::permission_denied, "no");
      const auto status = co_await request.proceed();
      co_await troupe::sleep(1s);
      events.push_back(to_string(status));
      if (ctx.metadata("then") == "fail") ctx.fail(code::aborted, "replaced");
      if (ctx.metadata("then") == "respond") respond_with(ctx, "too late");
      if (ctx.metadata("then") == "hang") co_await hang(events);
    })};
    const auto kiosk = sim.host<kiosk_service>(1, &events);
    const auto read = [&](std::uint64_t to, const char* then) {
      return read_to_end(kiosk.ticks(to, 0).metadata("then", then).result().wait());
    };
    CHECK(read(5, "") == std::pair(5, code::ok));
    CHECK(read(20, "") == std::pair(12, code::out_of_range));
    CHECK(events == journal{"OK", "OUT_OF_RANGE"});
    CHECK(count_in_log(sim, "interceptor") == 0);
    CHECK(read(5, "deny") == std::pair(0, code::permission_denied));
    CHECK(read(5, "fail") == std::pair(5, code::aborted));
    CHECK(read(5, "respond") == std::pair(5, code::internal));
    CHECK(read(5, "hang") == std::pair(5, code::deadline_exceeded));

    auto upload = kiosk.count().result().wait();
    CHECK(upload.send("one").wait());
    const auto counted = upload.finish().result().wait();
    CHECK(counted.value() == 1);
  });
}

TEST_CASE("a service cannot be hosted with a null interceptor") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.host<kiosk_service>(1, &events);
    const service_config config{.name = "kiosk.Other", .interceptors = {nullptr}};
    CHECK_THROWS_AS(sim[0].host<kiosk_service>(config, &events), start_error);
  });
}

}  // namespace
}  // namespace kiosk
