// The code of framework/docs/guides/background-work.md. tests/components/testing/lifecycle_test.cpp tests the
// page's other claims.
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "background_work.troupe.hpp"

namespace guides::background_work {

using namespace std::chrono_literals;
using troupe::testing::simulation;

class quote_service final : public QuotesService {
 public:
  explicit quote_service(troupe::client<Rates> rates) : rates_(std::move(rates)) {}

  troupe::task<> on_start(troupe::context& ctx) override {
    co_await refresh(ctx);
    ctx.every(30s, [this](troupe::context& run) { return refresh(run); }, {.name = "refresh"});
    ctx.every(5s, [this](troupe::context& run) -> troupe::task<> {
      run.set_ready(troupe::steady_now() - refreshed_at_ < 2min, "the rates are out of date");
      co_return;
    });
    ctx.spawn([this](troupe::context& own) -> troupe::task<> {
      for (;;) {
        const auto cents = co_await audit_queue_.receive();
        own.log().info("quoted {} cents", *cents);
      }
    });
  }

  troupe::task<> on_stop(troupe::context& ctx) override {
    const auto reply = co_await rates_.report(ctx, quotes_).result();
    if (!reply) ctx.log().warn("cannot report the usage: {}", reply.error().message);
  }

  troupe::task<std::uint32_t> quote(troupe::context&) override {
    ++quotes_;
    const auto cents = cents_;
    co_await audit_queue_.send(cents);
    co_return cents;
  }

 private:
  troupe::task<> refresh(troupe::context& ctx) {
    cents_ = co_await rates_.current(ctx);
    refreshed_at_ = troupe::steady_now();
  }

  troupe::client<Rates> rates_;
  troupe::async_channel<std::uint32_t> audit_queue_{100};
  troupe::time_point refreshed_at_{};
  std::uint32_t cents_ = 0;
  std::uint32_t quotes_ = 0;
};

struct market {
  std::uint32_t cents = 100;
  std::uint32_t reported_quotes = 0;
  bool is_closed = false;
};

class rate_service final : public RatesService {
 public:
  explicit rate_service(market* source) : market_(source) {}

  troupe::task<std::uint32_t> current(troupe::context&) override {
    if (market_->is_closed) throw troupe::application_error(troupe::code::failed_precondition, "closed");
    co_return market_->cents;
  }
  troupe::task<> report(troupe::context&, std::uint32_t quotes) override {
    market_->reported_quotes += quotes;
    co_return;
  }

 private:
  market* market_;
};

TEST_CASE("background work: a cache is loaded, refreshed, not ready while stale, and reports at the end") {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    auto& source = sim.make_fixture<market>();
    sim.host<rate_service>(1, &source);
    const auto quotes = sim.host<quote_service>(1, troupe::testing::client_of<Rates>);
    const auto logged = [&](const char* text) { return sim.log().find(text) != std::string::npos; };
    const auto quoted_cents = [&] { return quotes.quote().wait(); };
    sim.check(quoted_cents() == 100, "on_start loads the cache");
    source.cents = 120;
    sim.wait(31s);
    sim.check(quoted_cents() == 120, "the timer refreshes it");
    sim.check(logged("quoted 100 cents"), "the background task runs");

    source.is_closed = true;
    sim.wait(130s);
    sim.check(logged("timer 'refresh' threw an exception"), "failed runs are logged");
    sim.check(logged("docs.Quotes is not ready: the rates are out of date"), "the reason is logged");
    const auto rejected = quotes.quote().result().wait();
    sim.check(!rejected && rejected.error().code == troupe::code::unavailable, "calls are rejected");
    source.is_closed = false;
    sim.wait(40s);
    sim.check(quotes.quote().result().wait(), "the replica is ready again");

    sim.drain(1);
    sim.check(source.reported_quotes == 3, "on_stop can make calls");
    sim.check(!logged("did not finish"), "the background task ends when it is cancelled");
  });
  INFO(result);
  CHECK(result);
}

}  // namespace guides::background_work
