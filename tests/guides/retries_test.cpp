// Checks the code and the claims in framework/docs/guides/retries.md.
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "retries.troupe.hpp"

namespace guides::retries {

using namespace std::chrono_literals;
using troupe::testing::simulation;

/// Stands for a database that all replicas share. It also scripts and records their behavior.
struct database {
  troupe::task<> insert_if_absent(troupe::context& ctx, std::string key, std::uint64_t cents) {
    charges.emplace(std::move(key), cents);
    co_await ctx.sleep(100ms);
  }
  bool is_connected() { return outages-- <= 0; }

  std::map<std::string, std::uint64_t> charges;
  int outages = 0;                      // the number of requests that find the database disconnected
  int conflicts = 0;                    // the number of `balance` requests that fail with ABORTED
  int slow_rates = 0;                   // the number of `rate` requests that take 15 ms instead of 2 ms
  std::vector<std::string> executions;  // the node of each execution
  std::set<std::string> call_ids;
};

class payments_service final : public PaymentsService {
 public:
  payments_service(database* shared, std::string node) : database_(shared), node_(std::move(node)) {}

  troupe::task<std::uint64_t> balance(troupe::context& ctx, std::string) override {
    record(ctx);
    if (database_->conflicts-- > 0)
      throw troupe::application_error(troupe::code::aborted, "transaction conflict");
    co_return 0u;
  }

  troupe::task<> charge(troupe::context& ctx, std::string idempotency_key, std::uint64_t cents) override {
    record(ctx);
    // In SQL: INSERT INTO charges (key, cents) VALUES ($1, $2) ON CONFLICT (key) DO NOTHING
    co_await database_->insert_if_absent(ctx, idempotency_key, cents);
  }

  troupe::task<> refund(troupe::context& ctx, std::uint64_t) override {
    if (!database_->is_connected())
      co_return ctx.reject(troupe::code::unavailable, "this replica has no database connection");
    record(ctx);
    co_await ctx.sleep(100ms);
  }

  troupe::task<double> rate(troupe::context& ctx, std::string) override {
    record(ctx);
    co_await ctx.sleep(database_->slow_rates-- > 0 ? 15ms : 2ms);
    co_return 1.0;
  }

  troupe::task<std::string> audit(troupe::context& ctx) override {
    record(ctx);
    co_await ctx.sleep(900ms);
    co_return "all paid";
  }

 private:
  void record(troupe::context& ctx) {
    database_->executions.push_back(node_);
    database_->call_ids.insert(ctx.call_id());
  }

  database* database_;
  std::string node_;
};

database& start_payments(simulation& sim) {
  auto& shared = sim.make_fixture<database>();
  sim.host<payments_service>(2, &shared, troupe::testing::node_name);
  return shared;
}

/// Sends `call`, kills the replica that executes it, and returns the call's error if it has one.
template <class Call>
std::optional<troupe::call_error> crash_during(simulation& sim, const database& shared, Call call) {
  auto& failure = sim.make_fixture<std::optional<troupe::call_error>>(troupe::call_error{});
  std::move(call).then(
      [&failure](auto reply) { failure = reply ? std::nullopt : std::optional(reply.error()); });
  sim.check(sim.eventually([&] { return !shared.executions.empty(); }), "the handler starts");
  sim.kill(shared.executions.front() == sim.name(0) ? 0 : 1);
  sim.wait(2s);
  return failure;
}

troupe::task<bool> read_balance(troupe::context& ctx, troupe::client<Payments> payments) {
  for (int attempt = 1;; ++attempt) {
    const auto reply = co_await payments.balance(ctx, "acme").result();
    if (reply) co_return true;
    if (reply.error().code != troupe::code::aborted || attempt == 3) co_return false;
    co_await ctx.sleep(attempt * 20ms);
  }
}

/// Runs `read_balance` in a handler.
class retrying_service final : public PaymentsService {
 public:
  explicit retrying_service(troupe::client<Payments> payments) : payments_(std::move(payments)) {}

  troupe::task<std::uint64_t> balance(troupe::context& ctx, std::string) override {
    const bool succeeded = co_await read_balance(ctx, payments_);
    if (!succeeded) throw troupe::application_error(troupe::code::aborted, "too many conflicts");
    co_return 0u;
  }

 private:
  troupe::client<Payments> payments_;
};

TEST_CASE("retries: an idempotent call survives a crash, and its key prevents a second charge") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto& shared = start_payments(sim);
    sim.check(!crash_during(sim, shared, sim.client<Payments>().charge("order-7", 250)), "it succeeds");
    sim.check(shared.executions.size() == 2 && shared.charges.size() == 1, "two attempts, one charge");
    sim.check(shared.call_ids.size() == 1, "the attempts share a call id");
  }));
}

TEST_CASE("retries: a non-idempotent call is not retried after a crash") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto& shared = start_payments(sim);
    const auto failure = crash_during(sim, shared, sim.client<Payments>().refund(250)).value();
    sim.check(failure.code == troupe::code::unavailable && failure.may_have_executed, "unknown outcome");
    sim.check(shared.executions.size() == 1, "it executes at most once");
  }));
}

TEST_CASE("retries: with max_attempts = 1, only requests that were not executed are sent again") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& options = sim.options;
    options.routing.retry.max_attempts = 1;
    auto& shared = start_payments(sim);
    const auto payments = sim.client<Payments>();
    shared.outages = 5;
    sim.check(payments.refund(250).result().wait() && shared.executions.size() == 1,
              "a rejection is retried");
    shared.executions.clear();
    sim.check(crash_during(sim, shared, payments.charge("order-7", 250)), "a lost attempt is not");
    sim.check(shared.executions.size() == 1, "there is one attempt");
  }));
}

TEST_CASE("retries: only the application retries an error from a handler") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& shared = start_payments(sim);
    sim.add("front", 1, [](troupe::node& node) {
      node.host<retrying_service>({.name = "billing.Front"}, node.client<Payments>());
    });
    shared.conflicts = 3;
    sim.check(!sim.client<Payments>().balance("acme").result().wait(), "the router returns the error");
    sim.check(shared.executions.size() == 1, "the router does not retry");
    sim.check(sim[2].client<Payments>("billing.Front").balance("acme").result().wait(), "the loop succeeds");
    sim.check(shared.executions.size() == 4, "the loop makes three calls");
  }));
}

TEST_CASE("retries: a slow call is hedged, unless the method opts out") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& shared = start_payments(sim);
    const auto payments = sim.client<Payments>();
    sim.check(payments.audit().result().wait() && shared.executions.size() == 1, "no stall hedge is sent");
    for (int i = 0; i < 300; ++i)
      sim.check(payments.rate("EUR").result().wait(), "the router measures latency");
    shared.slow_rates = 1;
    const auto started = sim.now();
    sim.check(payments.rate("EUR").result().wait() && sim.now() - started < 15ms, "the hedge responds first");
  }));
}

}  // namespace guides::retries
