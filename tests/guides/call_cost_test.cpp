// Checks the code and the claims in framework/docs/guides/call-cost.md and load-metrics.md, and those about
// errors in retries.md.
#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "call_cost.troupe.hpp"

namespace guides::call_cost {

using namespace std::chrono_literals;
using troupe::testing::simulation;

struct database {
  double lag_seconds() const { return lag; }
  double lag = 0;
};

class reports_service final : public ReportsService {
 public:
  explicit reports_service(const database* replica) : database_(replica) {}

  troupe::task<> on_start(troupe::context& ctx) override {
    ctx.every(1s, [this, lag = ctx.load_metric("replication_lag")](troupe::context&) -> troupe::task<> {
      co_return lag.set(database_->lag_seconds());
    });
    co_return;
  }

  troupe::task<std::string> scan(troupe::context& ctx, std::string, std::uint32_t rows) override {
    co_await troupe::sleep(rows * 100us);
    co_return std::string(ctx.node_name());
  }
  troupe::task<> render(troupe::context&, std::vector<std::string> pages,
                        troupe::sink<std::string> lines) override {
    for (const auto& page : pages) {
      co_await lines.send(page);
      co_await troupe::sleep(100ms);
    }
  }
  troupe::task<> query(troupe::context&, std::string) override { co_await troupe::sleep(500ms); }
  troupe::task<> count(troupe::context&) override { co_await troupe::sleep(10ms); }
  troupe::task<> watch(troupe::context&, std::uint32_t seconds) override {
    co_await troupe::sleep(seconds * 1s);
  }

 private:
  const database* database_;
};

/// Returns the load of the only replica, as another caller learns it from a response.
double load_seen_by(troupe::node& caller) {
  CHECK_NOTHROW(caller.client<Reports>().scan("", 1).wait());
  return caller.explain("data.Reports").value().candidates.at(0).inputs.load;
}

TEST_CASE("call cost: a replica reports the work of calls and streams until they end") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto reports = sim.host<reports_service>(1, &sim.make_fixture<database>());
    // Both callers connect first.
    CHECK_NOTHROW(reports.scan("", 1).wait());
    load_seen_by(sim[0]);
    sim.wait(4s);
    const auto check_load = [&](double expected) {
      sim.wait(20ms);
      CHECK(load_seen_by(sim[0]) == doctest::Approx(expected).epsilon(.05));
    };
    reports.scan("orders", 1000).then([](auto) {});
    check_load(10);
    sim.wait(1s);

    const std::string sql = "SELECT * FROM orders";
    const double estimated_rows = 500;
    auto pending = reports.query(sql).cost(estimated_rows, 100);
    std::move(pending).then([](auto) {});
    check_load(5);
    sim.wait(1s);

    auto lines = reports.render(std::vector<std::string>(8)).wait();
    check_load(4);
    while (lines.next().wait()) continue;
    check_load(0);
    {
      const auto abandoned = reports.render(std::vector<std::string>(80)).wait();
      check_load(40);
    }
    sim.wait(200ms);
    check_load(0);
  }));
}

TEST_CASE("load balancing: undeclared long polls are no load for other methods, unless they have a cost") {
  for (const bool has_cost : {false, true})
    CHECK(troupe::testing::simulate(1, [has_cost](simulation& sim) {
      sim.host<reports_service>(1, &sim.make_fixture<database>());
      sim.add("poller", 1, [](troupe::node&) {});
      troupe::node& poller = sim[1];
      const auto reports = poller.client<Reports>();
      CHECK_NOTHROW(reports.count().wait());
      const auto poll = [&](troupe::duration wait) {
        auto call = reports.watch(static_cast<std::uint32_t>(wait / 1s)).timeout(1min);
        if (has_cost) call = std::move(call).cost(1, 1);
        std::move(call).then([](auto) {});
      };
      for (int i = 0; i < 20; ++i) poll(30s);
      poll(3s);
      sim.wait(4s);
      for (troupe::node* caller : {&poller, &sim[0]}) {
        CHECK_NOTHROW(caller->client<Reports>().count().wait());
        const auto load = caller->explain("data.Reports").value().candidates.at(0).inputs.load;
        CHECK(load == doctest::Approx(has_cost ? 20 : 0).epsilon(.1));
      }
    }));
}

TEST_CASE("call cost: a rate limit counts work") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto* const replica = &sim.make_fixture<database>();
    sim.add("reports", 1, [replica](troupe::node& node) {
      node.host<reports_service>({.rate_limit = 1, .rate_limit_burst = 5}, replica);
    });
    const auto reports = sim.client<Reports>();
    for (int i = 0; i < 4; ++i) CHECK_NOTHROW(reports.scan("", 10).wait());
    CHECK_NOTHROW(reports.scan("", 1000).wait());
    CHECK(reports.scan("", 10).result().wait().error().retry_after > 5s);
  }));
}

TEST_CASE("load metrics: callers avoid a lagging replica once the policy gives the metric a weight" *
          doctest::test_suite("slow")) {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& databases = sim.make_fixture<std::array<database, 3>>();
    databases[0].lag = 30;
    for (const auto& replica : databases) sim.host<reports_service>(1, &replica);
    const auto reports = sim.client<Reports>();
    const auto calls_to_first = [&] {
      int count = 0;
      for (int i = 0; i < 600; ++i) count += reports.scan("", 100).wait() == sim.name(0);
      return count;
    };
    CHECK(calls_to_first() > 120);
    sim.apply_traffic_policy(R"(
[service."data.Reports"]
metrics.replication_lag = { weight = 1, max = 5 }
)");
    calls_to_first();
    CHECK(calls_to_first() < 10);
    databases[0].lag = 0;
    for (int i = 0; i < 4; ++i) calls_to_first();
    CHECK(calls_to_first() > 60);
  }));
}

/// Calls itself `depth` times, each time in another style, and replaces the error by one of its own.
class relay_service final : public RelayService {
 public:
  explicit relay_service(std::map<std::uint32_t, int>* executions) : executions_(executions) {}

  troupe::task<> fetch(troupe::context& ctx, std::uint32_t depth) override {
    ++(*executions_)[depth];
    const auto next = ctx.client<Relay>();
    if (depth == 1) {
      next.fetch(ctx, 0).then([](auto) {});
      co_await troupe::sleep(200ms);
    } else if (depth == 2) {
      (void)co_await next.fetch(1).result();
      co_return ctx.reject(troupe::code::unavailable, "try another replica");
    } else if (depth == 3) {
      (void)co_await next.fetch(ctx, 2).result();
    }
    throw troupe::application_error(troupe::code::unavailable, "the database is down");
  }

 private:
  std::map<std::uint32_t, int>* executions_;
};

TEST_CASE("retries: only the caller of the failing service retries an error") {
  CHECK(troupe::testing::simulate(3, [](simulation& sim) {
    auto& executions = sim.make_fixture<std::map<std::uint32_t, int>>();
    const auto reply = sim.host<relay_service>(3, &executions).fetch(3).result().wait();
    CHECK(reply.error().message == "the database is down");
    CHECK(executions == std::map<std::uint32_t, int>{{0, 3}, {1, 1}, {2, 1}, {3, 1}});
  }));
}

}  // namespace guides::call_cost
