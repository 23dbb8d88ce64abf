// Calls that handlers make, down to one that comes back to where it began.
#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "api/lab.hpp"
#include "ring.troupe.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

class ringing final : public ring::RingService {
 public:
  explicit ringing(client<ring::Ring> next) : next_(std::move(next)) {}

  task<> go(context& ctx, GoParams::Reader params, GoResults::Builder results) override {
    return step(ctx, params.getSteps(), results, [&](std::uint32_t left) { return next_.go(ctx, left); });
  }
  task<> wait(context& ctx, WaitParams::Reader params, WaitResults::Builder results) override {
    return step(ctx, params.getSteps(), results, [&](std::uint32_t left) { return next_.wait(ctx, left); });
  }
  task<> once(context& ctx, OnceParams::Reader params, OnceResults::Builder results) override {
    return step(ctx, params.getSteps(), results, [&](std::uint32_t left) { return next_.once(ctx, left); });
  }

 private:
  template <class Results, class Ask>
  static task<> step(context& ctx, std::uint32_t left, Results results, Ask ask) {
    co_await ctx.sleep(2ms);
    if (left == 0) {
      results.setChain(std::string(ctx.call_chain()));
      results.setAgeMicros(static_cast<std::int64_t>(to_micros(ctx.chain_age())));
      co_return;
    }
    auto asked = ask(left - 1);
    const auto told = co_await std::move(asked);
    if (!told) co_return ctx.fail(told.error());
    results.setChain(told->getChain());
    results.setAgeMicros(told->getAgeMicros());
  }

  client<ring::Ring> next_;
};

/// Room for one request.
struct small_ring {
  small_ring() {
    served.host<ringing>({.max_in_flight = 1}, served.client<ring::Ring>());
    served.mark_ready();
  }
  node served{lab::options_of("ring")};
  client<ring::Ring> rings = served.client<ring::Ring>();
};

}  // namespace

TEST_CASE_FIXTURE(small_ring, "a call that comes back is let in where its own chain fills the service") {
  const auto told = rings.go(1).wait();
  REQUIRE(told);
  CHECK(told->getChain() == "ring.Ring");
  CHECK(told->getAgeMicros() >= 4000);  // since the first of them was asked
  const auto queued = rings.wait(1).timeout(2s).wait();
  REQUIRE_FALSE(queued);
  CHECK(queued.error().message.find("overloaded") != std::string::npos);
}

TEST_CASE_FIXTURE(small_ring, "a service tells who asks it") {
  REQUIRE(rings.go(1).wait());
  const auto told = served.client<admin::Admin>().services().wait();
  REQUIRE(told);
  std::map<std::string, std::uint64_t> askers;
  for (const auto service : told->getServices())
    if (service.getName() == "ring.Ring")
      for (const auto one : service.getCallers()) askers[one.getService().cStr()] = one.getCompleted();
  CHECK(askers == std::map<std::string, std::uint64_t>{{"", 1}, {"ring.Ring", 1}});
}

TEST_CASE_FIXTURE(small_ring,
                  "a method may refuse to be called by who waits for it, at once and with the way") {
  CHECK(rings.once(0).wait());
  const auto told = rings.once(1).wait();
  REQUIRE_FALSE(told);
  CHECK(told.error().code == code::failed_precondition);
  CHECK(told.error().message.find("ring.Ring -> ring.Ring") != std::string::npos);
}

TEST_CASE("a call that goes in circles ends, long before its time is up") {
  node served{lab::options_of("ring")};
  served.host<ringing>({}, served.client<ring::Ring>());
  const auto told = served.client<ring::Ring>().go(1'000'000).wait();
  REQUIRE_FALSE(told);
  CHECK(told.error().code == code::failed_precondition);
  CHECK(told.error().message.find("goes in circles, as 32 handlers wait for it") != std::string::npos);
}

namespace {

/// The last step waits until nobody waits for it, or until it is told to end.
struct long_branch {
  class steps final : public ring::RingService {
   public:
    steps(client<ring::Ring> next, long_branch* told) : next_(std::move(next)), told_(*told) {}

    task<> go(context& ctx, GoParams::Reader params, GoResults::Builder) override {
      return step(ctx, params.getSteps());
    }
    task<> change(context& ctx, ChangeParams::Reader params, ChangeResults::Builder) override {
      return step(ctx, params.getSteps());
    }

   private:
    task<> step(context& ctx, std::uint32_t left) {
      ++told_.begun;
      while (left == told_.waits_at && !ctx.cancelled() && !told_.ends) co_await ctx.sleep(1ms);
      if (left > 0 && left == told_.changes_at) (void)co_await next_.change(ctx, left - 1);
      if (left > 0 && left != told_.changes_at) (void)co_await next_.go(ctx, left - 1);
      told_.cancelled += ctx.cancelled();
      ++told_.ended;
    }

    client<ring::Ring> next_;
    long_branch& told_;
  };

  long_branch() {
    served.host<steps>({}, rings, this);
    served.mark_ready();
  }
  /// Once so many handlers have begun.
  template <class Call>
  void withdraw(Call made, int handlers) {
    std::atomic<bool> is_over = false;
    std::optional pending(std::move(made).start([&](const auto&) { is_over = true; }));
    REQUIRE(lab::eventually([&] { return begun == handlers; }));
    pending.reset();
    REQUIRE(lab::eventually([&] { return is_over.load(); }));
  }

  std::atomic<std::uint32_t> waits_at = 0, changes_at = 0;
  std::atomic<int> begun = 0, cancelled = 0, ended = 0;
  std::atomic<bool> ends = false;
  node served{lab::options_of("ring")};
  client<ring::Ring> rings = served.client<ring::Ring>();
};

}  // namespace

TEST_CASE_FIXTURE(long_branch, "a branch that is withdrawn withdraws what it reads, all the way down") {
  withdraw(rings.go(3), 4);
  CHECK(lab::eventually([&] { return cancelled == 4; }));
}

TEST_CASE_FIXTURE(long_branch, "what a withdrawn branch reads later reaches nobody") {
  waits_at = 3;
  withdraw(rings.go(3), 1);
  REQUIRE(lab::eventually([&] { return ended == 1; }));
  CHECK(begun == 1);
}

TEST_CASE_FIXTURE(long_branch, "what changes something is not withdrawn for its caller, nor are its reads") {
  SUBCASE("a change below a read") {
    changes_at = 2;
    withdraw(rings.go(2), 3);
  }
  SUBCASE("reads below a change") { withdraw(rings.change(2), 3); }
  REQUIRE(rings.once(0).wait().error().code == code::unimplemented);  // by now all have heard
  ends = true;
  REQUIRE(lab::eventually([&] { return ended == 3; }));
  CHECK(cancelled == 1);
}
