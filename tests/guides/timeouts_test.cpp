// Checks the code and the claims in framework/docs/guides/timeouts.md.
#include <optional>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "timeouts.troupe.hpp"

namespace guides::timeouts {

using namespace std::chrono_literals;
using troupe::testing::simulation;

struct progress {
  unsigned pages = 0;
  troupe::duration remaining{0};  // when `build` started
};

/// `summary` takes 500 ms, and `build` takes 10 s.
class reports_service final : public ReportsService {
 public:
  explicit reports_service(progress* observed) : progress_(observed) {}

  troupe::task<std::string> summary(troupe::context& ctx, std::string) override {
    co_await ctx.sleep(500ms);
    co_return "all paid";
  }

  troupe::task<unsigned> build(troupe::context& ctx, std::string) override {
    *progress_ = {.remaining = ctx.remaining()};
    const unsigned page_count = 100;
    for (unsigned page = 0; page < page_count; ++page) {
      if (ctx.cancelled()) throw troupe::operation_cancelled();
      co_await render_page(ctx, page);
    }
    co_return page_count;
  }

 private:
  troupe::task<> render_page(troupe::context& ctx, unsigned page) {
    co_await ctx.sleep(100ms);
    progress_->pages = page + 1;
  }

  progress* progress_;
};

class dashboard_service final : public DashboardService {
 public:
  explicit dashboard_service(troupe::client<Reports> reports) : reports_(std::move(reports)) {}

  troupe::task<unsigned> print(troupe::context& ctx, std::string account) override {
    co_return co_await reports_.build(ctx, account);
  }

  troupe::task<std::string> show(troupe::context& ctx, std::string account) override {
    const auto reply = co_await reports_.summary(ctx, account).timeout(ctx.remaining() / 2).result();
    co_return reply ? *reply : "The summary is not available.";
  }

 private:
  troupe::client<Reports> reports_;
};

TEST_CASE("timeouts: a call's timeout overrides the method's, which overrides the interface's") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto reports = sim.host<reports_service>(1, &sim.make_fixture<progress>());
    const auto late = reports.summary("acme").result().wait().error();
    sim.check(late.code == troupe::code::deadline_exceeded && late.timeout == 300ms, "300 ms by default");
    sim.check(late.may_have_executed, "the handler may have run");
    const auto summary = reports.summary("acme").timeout(2s).wait();
    sim.check(summary == "all paid", "a longer timeout overrides the IDL");
    sim.check(reports.build("acme").result().wait(), "the method's timeout overrides the interface's");
    sim.check(
        reports.summary("acme").timeout(0s).result().wait().error().code == troupe::code::deadline_exceeded,
        "a timeout of zero expires immediately");
    sim.check(sim.client<Dashboard>().show("acme").result().wait().error().code == troupe::code::unavailable,
              "a call that reaches no replica is UNAVAILABLE");
  }));
}

TEST_CASE("timeouts: the deadline propagates, and a handler can keep time for a fallback") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& observed = sim.make_fixture<progress>();
    sim.host<reports_service>(1, &observed);
    const auto dashboard = sim.host<dashboard_service>(1, troupe::testing::client_of<Reports>);
    sim.check(dashboard.print("acme").result().wait().error().code == troupe::code::deadline_exceeded,
              "it expires");
    sim.wait(3s);
    sim.check(observed.remaining > 900ms && observed.remaining <= 1s, "the 1 s default is inherited");
    sim.check(observed.pages <= 11, "the downstream handler stops at the deadline");
    const auto page = dashboard.show("acme").timeout(400ms).wait();
    sim.check(page == "The summary is not available.", "the fallback arrives in time");
  }));
}

TEST_CASE("timeouts: destroying a pending call cancels it") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& observed = sim.make_fixture<progress>();
    auto& status = sim.make_fixture<troupe::code>(troupe::code::ok);
    const auto reports = sim.host<reports_service>(1, &observed);
    const auto on_reply = [&status](auto reply) { status = reply.error().code; };
    std::optional<troupe::pending_call> pending = reports.build("acme").start(on_reply);
    sim.wait(250ms);
    pending.reset();  // cancels the call
    sim.wait(3s);
    sim.check(status == troupe::code::cancelled, "the callback receives CANCELLED");
    sim.check(observed.pages > 0 && observed.pages <= 3, "the handler stops");
  }));
}

}  // namespace guides::timeouts
