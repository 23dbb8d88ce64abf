// Tests interceptors around virtual actors, and that troupe.ActorAdmin is treated as an admin service.
#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <troupe/actor_admin.troupe.hpp>
#include <troupe/admin.troupe.hpp>
#include <troupe/testing/virtual_actors.hpp>

#include "core/api/interceptors/kiosk.hpp"
#include "tally.troupe.hpp"

namespace kiosk {
namespace {

class tally_actor final : public TallyService {
 public:
  task<std::uint32_t> add(context& ctx, std::uint32_t millis) override {
    ctx.add_header("source", "handler");
    ctx.add_trailer("sum-bin", std::string(2, static_cast<char>(sum_)));
    co_await troupe::sleep(std::chrono::milliseconds(millis));
    co_return ++sum_;
  }

 private:
  std::uint32_t sum_ = 0;
};

TEST_CASE("a slow handler is not blamed on a server interceptor") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request(recorder(events, "a"))};
    const auto tally = sim.host<tally_actor>();
    CHECK(tally.add("ann", 0).result().wait());
    CHECK(status_of(tally.add("ann", 5000).timeout(1s).result().wait()) == code::deadline_exceeded);
    sim.wait(5s);
    CHECK(events.back().starts_with("a<"));
    CHECK(count_in_log(sim, "interceptor") == 0);
  });
}

TEST_CASE("an interceptor that hides errors does not break the redirects of virtual actors") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request([&](context& ctx, intercepted_request& request) -> task<> {
      co_await request.proceed();
      if (!request.failure()) co_return;
      events.push_back("hidden");
      ctx.fail(code::internal, "hidden");
    })};
    const auto tally = sim.host<tally_actor>(2);
    for (int round = 0; round < 2; ++round) {
      for (int key = 0; key < 20; ++key) CHECK(tally.add(std::to_string(key), 0).result().wait());
      sim.host<tally_actor>(1);
    }
    const auto owner = tally.add("0", 0).result().wait().replica();
    const auto other = sim[sim[0].self().node == owner ? 1 : 0].self().node;
    events.clear();
    CHECK(status_of(tally.add("0", 0).to_node(other).result().wait()) != code::internal);
    CHECK_FALSE(events.empty());
  });
}

TEST_CASE("an interceptor that stops waiting for proceed does not destroy the handler") {
  simulate_with_journal([](simulation& sim, journal&) {
    sim.options.interceptors.server = {on_request([](context& ctx, intercepted_request& request) -> task<> {
      const auto finished = co_await with_timeout(2s, request.proceed()).result();
      if (!finished) ctx.fail(code::aborted, "impatient");
    })};
    const auto tally = sim.host<tally_actor>();
    CHECK(tally.add("ann", 0).result().wait());
    // The first request runs to its end. The second one is still waiting for the actor, and never runs.
    sim.run(2, [&](std::size_t) -> task<> {
      const auto reply = co_await tally.add("ann", 3000).result();
      CHECK(status_of(reply) == code::aborted);
    });
    const auto reply = tally.add("ann", 0).result().wait();
    CHECK(reply.value() == 3);
  });
}

TEST_CASE("a repeated call gets the handler's stored metadata, and that of interceptors only once") {
  simulate_with_journal([](simulation& sim, journal&) {
    sim.options.interceptors.server = {on_request([](context& ctx, intercepted_request& request) -> task<> {
      ctx.add_header("source", "interceptor");
      co_await request.proceed();
    })};
    const auto tally = sim.host<tally_actor>();
    for (int i = 0; i < 2; ++i) {
      const auto reply = tally.add("ann", 0).metadata("idempotency-key", "1").result().wait();
      CHECK(reply.value() == 1);
      CHECK(reply.headers() == troupe::metadata_list{{"source", "interceptor"}, {"source", "handler"}});
      CHECK(reply.trailers() == troupe::metadata_list{{"sum-bin", std::string(2, '\0')}});
    }
  });
}

TEST_CASE("troupe.ActorAdmin has only the admin interceptors, and accepts no fault or traffic policy") {
  simulate_with_journal([](simulation& sim, journal& events) {
    sim.options.interceptors.server = {on_request(recorder(events, "server"))};
    sim.options.interceptors.client = {on_call(recorder(events, "client"))};
    sim.options.interceptors.admin = {on_request(recorder(events, "admin"))};
    sim.host<tally_actor>();
    CHECK(sim.client<admin::ActorAdmin>().actors("kiosk.Tally").result().wait());
    CHECK(events == journal{"admin>", "admin<OK"});
    CHECK(count_in_log(sim, "called troupe.ActorAdmin.actors from") == 1);
    const auto fault = sim.client<admin::Admin>().fault("troupe.ActorAdmin", 0, 100, 0).result().wait();
    CHECK(status_of(fault) == code::invalid_argument);
    CHECK_THROWS_AS(sim.apply_traffic_policy(R"([service."troupe.ActorAdmin"])"), std::invalid_argument);
  });
}

}  // namespace
}  // namespace kiosk
