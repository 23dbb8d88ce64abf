// The code and the claims of framework/docs/guides/singleton-job.md.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "singleton_job.troupe.hpp"

namespace guides::singleton_job {

using namespace std::chrono_literals;
using troupe::testing::simulation;

void host_job(troupe::node& node, const std::shared_ptr<troupe::storage::store>& store) {
  const auto billing = node.client<Billing>();
  const auto send_invoices = [billing](troupe::context& ctx, std::uint64_t token) -> troupe::task<> {
    co_await billing.sendInvoices(ctx, token);  // if it fails, the run is retried
  };
  troupe::host_singleton_job(node, "invoices", store, 30s, send_invoices, {.first_delay = 0s});
}

/// What the billing service has seen.
struct history {
  troupe::duration work_time{0};
  std::vector<std::string> callers;
  std::vector<std::uint64_t> started, committed;  // tokens
};

class billing_service final : public BillingService {
 public:
  explicit billing_service(history* runs) : runs_(runs) {}

  troupe::task<> sendInvoices(troupe::context& ctx, std::uint64_t token) override {
    runs_->callers.push_back(ctx.caller());
    runs_->started.push_back(token);
    highest_token_ = std::max(highest_token_, token);
    co_await ctx.sleep(runs_->work_time);
    if (token < highest_token_)
      throw troupe::application_error(troupe::code::aborted, "a newer run has started");
    runs_->committed.push_back(token);
  }

 private:
  history* runs_;
  std::uint64_t highest_token_ = 0;
};

/// Starts billing on node 0 and the job on nodes 1 to 3, and waits for the first run to start.
history& start_cluster(simulation& sim, troupe::duration work_time) {
  auto& runs = sim.make_fixture<history>();
  runs.work_time = work_time;
  sim.host<billing_service>(1, &runs);
  sim.add("worker", 3, [store = store_of(sim)](troupe::node& node) { host_job(node, store); });
  sim.check(sim.eventually([&] { return !runs.started.empty(); }), "the job starts");
  return runs;
}

std::size_t last_runner(simulation& sim, const history& runs) {
  std::size_t index = 0;
  while (sim.name(index) != runs.callers.back()) ++index;
  return index;
}

TEST_CASE("singleton job: three nodes run the job once per period, and it survives its node" *
          doctest::test_suite("slow")) {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    const auto& runs = start_cluster(sim, 10ms);
    sim.wait(40s);
    sim.check(runs.committed == std::vector<std::uint64_t>{1, 2}, "one run per period");
    sim.kill(last_runner(sim, runs));
    sim.wait(30s);
    sim.check(runs.committed == std::vector<std::uint64_t>{1, 2, 3}, "another node takes over");
  });
  INFO(result);
  CHECK(result);
}

TEST_CASE("singleton job: runs overlap if the owner is paused, and the token fences the old run") {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    const auto& runs = start_cluster(sim, 15s);
    const auto old_owner = last_runner(sim, runs);
    sim.freeze(old_owner);
    sim.check(sim.eventually([&] { return runs.started.size() == 2; }, 14s), "the runs overlap");
    sim.check(sim.eventually([&] { return !runs.committed.empty(); }, 20s), "a run finishes");
    sim.thaw(old_owner);
    sim.wait(5s);
    sim.check(runs.committed == std::vector<std::uint64_t>{2}, "only the newer run commits");
  });
  INFO(result);
  CHECK(result);
}

TEST_CASE("singleton job: only the majority side of a partition runs the job" * doctest::test_suite("slow")) {
  const auto result = troupe::testing::simulate(3, [](simulation& sim) {
    const auto& runs = start_cluster(sim, 10ms);
    sim.wait(1s);
    const auto old_owner = last_runner(sim, runs);
    for (std::size_t other = 0; other < sim.size(); ++other)
      if (other != old_owner) sim.partition({old_owner}, {other});
    sim.wait(65s);
    sim.check(runs.committed == std::vector<std::uint64_t>{1, 2, 3}, "the old owner takes no token");
    sim.heal();
    sim.wait(30s);
    sim.check(runs.committed == std::vector<std::uint64_t>{1, 2, 3, 4}, "the schedule continues");
  });
  INFO(result);
  CHECK(result);
}

TEST_CASE("singleton job: a run that throws or hangs is logged and retried") {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    auto& attempts = sim.make_fixture<int>(0);
    const auto work = [&attempts](troupe::context&) -> troupe::task<> {
      if (++attempts == 1) throw std::runtime_error("disk full");
      if (attempts == 2) co_await std::suspend_always();
    };
    sim.add("worker", 2, [work, store = store_of(sim)](troupe::node& node) {
      troupe::host_singleton_job(node, "cleanup", store, 1min, work, {.timeout = 5s});
    });
    sim.wait(55s);
    sim.check(attempts == 0, "the first run is one period away");
    sim.wait(30s);
    sim.check(attempts == 3, "the run is retried until it succeeds");
    sim.check(sim.log().find("disk full") != std::string::npos, "the exception is logged");
    sim.check(sim.log().find("did not finish within 5") != std::string::npos, "the timeout is logged");
  });
  INFO(result);
  CHECK(result);
}

TEST_CASE("singleton job: a run that throws restart_service is retried with the usual backoff") {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    auto& attempts = sim.make_fixture<int>(0);
    const auto work = [&attempts](troupe::context&) -> troupe::task<> {
      ++attempts;
      throw troupe::restart_service("lost the database");
    };
    sim.add("worker", 1, [work, store = store_of(sim)](troupe::node& node) {
      troupe::host_singleton_job(node, "cleanup", store, 1h, work, {.first_delay = 0s});
    });
    sim.wait(20s);
    sim.check(attempts > 2 && attempts < 12, "the retries slow down");
    sim.check(sim.log().find("lost the database") != std::string::npos, "the exception is logged");
  });
  INFO(result);
  CHECK(result);
}

TEST_CASE("singleton job: a restart keeps the schedule, and a new period replaces it") {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    auto& runs = sim.make_fixture<int>(0);
    auto& period = sim.make_fixture<troupe::duration>(1min);
    sim.add("worker", 1, [&runs, &period, store = store_of(sim)](troupe::node& node) {
      troupe::host_singleton_job(node, "cleanup", store, period, [&runs](troupe::context&) -> troupe::task<> {
        ++runs;
        co_return;
      });
    });
    sim.wait(40s);
    sim.restart(0);
    sim.wait(25s);
    sim.check(runs == 1, "the restart has not postponed the run");
    period = 10s;
    sim.restart(0);
    sim.wait(35s);
    sim.check(runs == 4, "the new period applies");
  });
  INFO(result);
  CHECK(result);
}

}  // namespace guides::singleton_job
