// The code and the claims of framework/docs/guides/singleton-job.md.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulate.hpp>
#include <troupe/troupe.hpp>

#include "singleton_job.troupe.hpp"

namespace guides::singleton_job {

using namespace std::chrono_literals;
using troupe::testing::simulation;

class invoice_job final : public JobService {
 public:
  using State = JobState;

  invoice_job(const troupe::actor_key&, troupe::state<State> state, troupe::client<Billing> billing)
      : state_(state), billing_(std::move(billing)) {}

  troupe::task<> schedule(troupe::context&, ScheduleParams::Reader params,
                          ScheduleResults::Builder) override {
    const auto seconds = params.getPeriodSeconds();
    if (seconds == state_->getPeriodSeconds()) co_return;  // already scheduled
    set_reminder("run", {.period = std::chrono::seconds(seconds)});
    co_await state_.save([&](State::Builder next) { next.setPeriodSeconds(seconds); });
  }

  troupe::task<> on_reminder(const std::string& /*name*/) override {
    // Take a fencing token. This throws if another owner has saved in the meantime.
    co_await state_.save([](State::Builder next) { next.setLastToken(next.getLastToken() + 1); });
    const auto reply = co_await billing_.sendInvoices(state_->getLastToken());
    if (!reply) throw troupe::call_failed(reply.error());  // the reminder fires again
  }

 private:
  troupe::state<State> state_;
  troupe::client<Billing> billing_;
};

void host_job(troupe::node& node, const std::shared_ptr<troupe::storage::store>& store) {
  node.host_virtual<invoice_job>(store, node.client<Billing>());
  node.client<Job>().schedule("invoices", 30).then([](auto reply) {
    if (!reply) std::cerr << "cannot schedule the job: " << reply.error().explain() << '\n';
  });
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

  troupe::task<> sendInvoices(troupe::context& ctx, SendInvoicesParams::Reader params,
                              SendInvoicesResults::Builder) override {
    runs_->callers.push_back(ctx.caller());
    runs_->started.push_back(params.getToken());
    highest_token_ = std::max(highest_token_, params.getToken());
    co_await ctx.sleep(runs_->work_time);
    if (params.getToken() < highest_token_)
      co_return ctx.fail(troupe::code::aborted, "a newer run has started");
    runs_->committed.push_back(params.getToken());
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
  sim.add("worker", 3, [store = sim.store](troupe::node& node) { host_job(node, store); });
  sim.check(sim.eventually([&] { return !runs.started.empty(); }), "the job starts");
  return runs;
}

std::size_t last_runner(simulation& sim, const history& runs) {
  std::size_t index = 0;
  while (sim.name(index) != runs.callers.back()) ++index;
  return index;
}

TEST_CASE("singleton job: three nodes run the job once per period, and it survives its node") {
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

}  // namespace guides::singleton_job
