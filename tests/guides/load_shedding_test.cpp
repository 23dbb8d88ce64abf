// Tests the code and the claims in framework/docs/guides/load-shedding.md.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <troupe/clock.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "load_shedding.troupe.hpp"

namespace guides::load_shedding {

using namespace std::chrono_literals;

class store_service final : public StoreService {
 public:
  troupe::task<> pay(troupe::context& ctx, std::uint64_t) override { co_await ctx.sleep(100ms); }
  troupe::task<> search(troupe::context& ctx, std::string) override { co_await ctx.sleep(100ms); }
  troupe::task<> recommend(troupe::context& ctx, std::string) override { co_await ctx.sleep(100ms); }
};

/// A token bucket that limits the method `search`, with a burst of one second's requests.
class search_rate_limit final : public troupe::server_interceptor {
 public:
  explicit search_rate_limit(double per_second) : rate_(per_second), tokens_(per_second) {}

  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_request& request) override {
    if (request.method() == "search" && !take_token())
      co_return ctx.fail(troupe::code::resource_exhausted, "search rate limit exceeded");
    co_await request.proceed();
  }

 private:
  bool take_token() {
    const std::lock_guard lock(mutex_);
    const auto now = troupe::steady_now();
    tokens_ = std::min(rate_, tokens_ + rate_ * troupe::to_seconds(now - refilled_at_));
    refilled_at_ = now;
    if (tokens_ < 1) return false;
    tokens_ -= 1;
    return true;
  }

  std::mutex mutex_;
  double rate_, tokens_;
  troupe::time_point refilled_at_ = troupe::steady_now();
};

/// Makes `count` calls at once, and returns how many succeeded. The others must have been shed.
template <class MakeCall>
int count_successes(troupe::testing::simulation& sim, std::size_t count, MakeCall make_call) {
  int successes = 0;
  sim.run(count, [&](std::size_t) -> troupe::task<> {
    const auto reply = co_await make_call().result();
    if (reply)
      ++successes;
    else
      CHECK(reply.error().code == troupe::code::resource_exhausted);
  });
  sim.wait(2s);
  return successes;
}

TEST_CASE("load shedding: max_in_flight reserves capacity for more critical requests") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    sim.add("store", 1, [](troupe::node& node) { node.host<store_service>({.max_in_flight = 20}); });
    const auto store = sim.client<Store>();

    CHECK(count_successes(sim, 25, [&] { return store.recommend("ann"); }) == 14);
    CHECK(count_successes(sim, 25, [&] { return store.search("tea"); }) == 18);
    CHECK(count_successes(sim, 25, [&] { return store.pay(100); }) == 20);
    CHECK(count_successes(sim, 25, [&] {
            auto prefetch = store.search("tea").criticality(troupe::rpc::criticality::sheddable);
            return prefetch;
          }) == 14);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("load shedding: an interceptor limits the rate of one method") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    auto& options = sim.options;
    options.interceptors.server.push_back(std::make_shared<search_rate_limit>(10));
    const auto store = sim.host<store_service>(1);

    CHECK(count_successes(sim, 25, [&] { return store.search("tea"); }) == 10);
    CHECK(count_successes(sim, 25, [&] { return store.search("tea"); }) == 10);
    CHECK(count_successes(sim, 25, [&] { return store.pay(100); }) == 25);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

}  // namespace guides::load_shedding
