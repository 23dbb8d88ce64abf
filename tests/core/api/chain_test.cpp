// Tests call chains (calls that handlers make): cycle detection and the propagation of cancellation.
#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "core/api/lab.hpp"
#include "ring.troupe.hpp"
#include "support/service_metrics.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

// A service that calls itself recursively, `steps` times. The innermost handler returns its call chain (the
// services that the call passed through) and the time since the chain's first call.
class ring_service final : public ring::RingService {
 public:
  explicit ring_service(client<ring::Ring> next) : next_(std::move(next)) {}

  task<GoResults> go(context& ctx, std::uint32_t steps) override {
    return step<GoResults>(ctx, steps, [&](std::uint32_t steps_left) { return next_.go(ctx, steps_left); });
  }
  task<WaitResults> wait(context& ctx, std::uint32_t steps) override {
    return step<WaitResults>(ctx, steps,
                             [&](std::uint32_t steps_left) { return next_.wait(ctx, steps_left); });
  }
  task<OnceResults> once(context& ctx, std::uint32_t steps) override {
    return step<OnceResults>(ctx, steps,
                             [&](std::uint32_t steps_left) { return next_.once(ctx, steps_left); });
  }

 private:
  template <class Results, class MakeCall>
  static task<Results> step(context& ctx, std::uint32_t steps_left, MakeCall make_call) {
    co_await ctx.sleep(2ms);
    if (steps_left == 0)
      co_return {.chain = std::string(ctx.call_chain()), .age_micros = ctx.chain_age() / 1us};
    const auto reply = co_await make_call(steps_left - 1).result();
    co_return reply.value();
  }

  client<ring::Ring> next_;
};

/// Hosts a ring service that admits only one request at a time.
struct one_request_ring {
  one_request_ring() {
    server.host<ring_service>({.max_in_flight = 1}, server.client<ring::Ring>());
    server.mark_ready();
  }
  node server{lab::options_of("ring")};
  client<ring::Ring> ring_client = server.client<ring::Ring>();
};

}  // namespace

TEST_CASE_FIXTURE(one_request_ring,
                  "a cyclic call is admitted even though its own call chain fills the service") {
  const auto reply = ring_client.go(1).result().wait();
  REQUIRE(reply);
  CHECK(reply->chain == "ring.Ring");
  CHECK(reply->age_micros >= 4000);  // two handlers each slept for 2 ms
  const auto queued = ring_client.wait(1).timeout(2s).result().wait();
  REQUIRE_FALSE(queued);
  CHECK(queued.error().message.find("overloaded") != std::string::npos);
}

TEST_CASE_FIXTURE(one_request_ring, "a service reports its completed requests by calling service") {
  REQUIRE(ring_client.go(1).result().wait());
  const auto hosted = troupe::test::service_metrics_of(server, "ring.Ring");
  std::map<std::string, double> completed_by_caller;
  for (const auto& [caller, counts] : hosted.counters.callers)
    completed_by_caller[caller] = counts.calls.total();
  CHECK(completed_by_caller == std::map<std::string, double>{{"", 1}, {"ring.Ring", 1}});
}

TEST_CASE_FIXTURE(one_request_ring,
                  "a method that rejects call cycles fails at once with an error that shows the cycle") {
  CHECK(ring_client.once(0).result().wait());
  const auto reply = ring_client.once(1).result().wait();
  REQUIRE_FALSE(reply);
  CHECK(reply.error().code == code::failed_precondition);
  CHECK(reply.error().message.find("ring.Ring -> ring.Ring") != std::string::npos);
}

TEST_CASE("an endless call cycle fails at the maximum chain length") {
  node server{lab::options_of("ring")};
  server.host<ring_service>({}, server.client<ring::Ring>());
  const auto reply = server.client<ring::Ring>().go(1'000'000).result().wait();
  REQUIRE_FALSE(reply);
  CHECK(reply.error().code == code::failed_precondition);
  CHECK(reply.error().message.find("more than 32 services deep, which indicates a cycle") !=
        std::string::npos);
}

namespace {

/// Hosts a service that calls itself recursively, counting `steps` down to 0. The handler whose count equals
/// `blocking_step` blocks until it is cancelled or `released` is set. The handler whose count equals
/// `mutating_step` (if not 0) calls the mutating method `change`; the others call the read-only method `go`.
struct cancellation_fixture {
  class blocking_ring_service final : public ring::RingService {
   public:
    blocking_ring_service(client<ring::Ring> next, cancellation_fixture* fixture)
        : next_(std::move(next)), fixture_(*fixture) {}

    task<GoResults> go(context& ctx, std::uint32_t steps) override {
      co_await step(ctx, steps);
      co_return {};
    }
    task<ChangeResults> change(context& ctx, std::uint32_t steps) override {
      co_await step(ctx, steps);
      co_return {};
    }

   private:
    task<> step(context& ctx, std::uint32_t steps_left) {
      ++fixture_.started;
      while (steps_left == fixture_.blocking_step && !ctx.cancelled() && !fixture_.released)
        co_await uninterruptible(sleep(1ms));
      if (steps_left > 0 && steps_left == fixture_.mutating_step)
        (void)co_await next_.change(ctx, steps_left - 1).result();
      if (steps_left > 0 && steps_left != fixture_.mutating_step)
        (void)co_await next_.go(ctx, steps_left - 1).result();
      fixture_.cancelled += ctx.cancelled();
      ++fixture_.finished;
    }

    client<ring::Ring> next_;
    cancellation_fixture& fixture_;
  };

  cancellation_fixture() {
    server.host<blocking_ring_service>({}, ring_client, this);
    server.mark_ready();
  }
  /// Starts `outermost_call`, and cancels it once `handler_count` handlers have started.
  template <class Call>
  void start_and_cancel(Call outermost_call, int handler_count) {
    std::atomic<bool> is_done = false;
    std::optional pending(std::move(outermost_call).start([&](const auto&) { is_done = true; }));
    REQUIRE(lab::eventually([&] { return started == handler_count; }));
    pending.reset();
    REQUIRE(lab::eventually([&] { return is_done.load(); }));
  }

  std::atomic<std::uint32_t> blocking_step = 0, mutating_step = 0;
  std::atomic<int> started = 0, cancelled = 0, finished = 0;
  std::atomic<bool> released = false;
  node server{lab::options_of("ring")};
  client<ring::Ring> ring_client = server.client<ring::Ring>();
};

}  // namespace

TEST_CASE_FIXTURE(cancellation_fixture, "cancelling a call cancels all read-only calls nested in it") {
  start_and_cancel(ring_client.go(3), 4);
  CHECK(lab::eventually([&] { return cancelled == 4; }));
}

TEST_CASE_FIXTURE(cancellation_fixture, "a read-only call made by a cancelled handler is not sent") {
  blocking_step = 3;
  start_and_cancel(ring_client.go(3), 1);
  REQUIRE(lab::eventually([&] { return finished == 1; }));
  CHECK(started == 1);
}

TEST_CASE_FIXTURE(cancellation_fixture,
                  "cancellation does not propagate to a nested mutating call or from a mutating handler") {
  SUBCASE("a read-only handler makes a mutating call") {
    mutating_step = 2;
    start_and_cancel(ring_client.go(2), 3);
  }
  SUBCASE("a mutating handler makes read-only calls") { start_and_cancel(ring_client.change(2), 3); }
  // Make one more round trip to the service, so that any cancellation sent earlier has arrived.
  REQUIRE(ring_client.once(0).result().wait().error().code == code::unimplemented);
  released = true;
  REQUIRE(lab::eventually([&] { return finished == 3; }));
  CHECK(cancelled == 1);
}
