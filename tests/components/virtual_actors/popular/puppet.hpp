// A virtual actor whose behavior each test defines, and a cluster of such actors in virtual time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/actor_admin.troupe.hpp>
#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "popular.troupe.hpp"

namespace popular {

using namespace std::chrono_literals;
using troupe::context;
using troupe::task;
using troupe::testing::simulation;

class puppet;
using puppet_script = std::map<std::string, std::function<task<>(puppet&, context&, std::uint64_t number)>>;

class puppet final : public PuppetService {
 public:
  using PuppetService::history_;
  using PuppetService::items_;
  using PuppetService::key;
  using PuppetService::notes_;
  using PuppetService::sizes_;
  using PuppetService::state_;
  using virtual_actor::delete_actor;
  using virtual_actor::send_message;
  using virtual_actor::set_expiry;
  using virtual_actor::set_reminder;
  using virtual_actor::set_timer;

  puppet(const puppet_script* script, std::string node) : host(std::move(node)), script_(*script) {}

  task<Tally> run(context& ctx, std::string step, std::uint64_t number) override {
    auto& tally = state_.edit()->tally;
    ++tally.count;
    tally.last_number = number;
    co_await run_step(ctx, step, number);
    co_return tally;
  }
  task<> on_activate(context& ctx) override { return run_step(ctx, "activate"); }
  task<> on_reminder(context& ctx, const troupe::reminder& fired) override {
    return run_step(ctx, fired.payload.empty() ? "reminder" : fired.payload);
  }
  task<Tally> read(context& ctx) override {
    co_await run_step(ctx, "read");
    co_return state_->tally;
  }
  task<Tally> peek(context&) const override {
    const auto current = state_.snapshot();
    co_return current->tally;
  }
  task<> watch(context& ctx, troupe::sink<Tally, Tally> tallies) const override {
    co_await const_cast<puppet&>(*this).run_step(ctx, "watch");
    auto current = state_.snapshot();
    co_await tallies.open(current->tally);
    for (;;) {
      co_await state_.changed(current);
      current = state_.snapshot();
      co_await tallies.send(current->tally);
    }
  }
  task<> query(context& ctx, std::string step, std::uint64_t number) override {
    return script_.at(step)(*this, ctx, number);
  }
  task<> follow(context&, std::uint64_t position, troupe::sink<Tally> tallies) const override {
    co_await tallies.open();
    auto cursor = history_.follow(position);
    while (const auto item = co_await cursor.next()) co_await tallies.send(item->value);
  }
  task<std::uint64_t> countItems(context&) const override { return items_.count(); }

  const std::string host;

 private:
  task<> run_step(context& ctx, std::string step, std::uint64_t number = 0) {
    if (const auto found = script_.find(step); found != script_.end())
      co_await found->second(*this, ctx, number);
  }

  const puppet_script& script_;
};

/// The step "send" sends the step "receive" to the actor "shop", with the same number.
struct puppet_cluster {
  puppet_cluster(simulation& owner, std::size_t nodes, const troupe::service_config& config = {})
      : sim(owner), script(owner.make_fixture<puppet_script>()) {
    script["send"] = [](puppet& self, context& ctx, std::uint64_t number) -> task<> {
      co_return self.send_message(ctx.client<Puppet>().run("shop", "receive", number));
    };
    sim.add("node", nodes, [store = store_of(sim), steps = &script, config](troupe::node& node) {
      troupe::host_virtual<puppet>(node, config, store, steps, node.name());
    });
    sim.wait(nodes > 1 ? 7s : 1s);
  }
  auto stub() const { return sim.client<Puppet>(); }
  void run(const std::string& key, const std::string& step, std::uint64_t number = 0) const {
    const auto reply = stub().run(key, step, number).result().wait();
    sim.check(reply, reply ? "" : reply.error().explain());
  }
  std::uint64_t count_of(const std::string& key) const { return stub().read(key).timeout(60s).wait().count; }
  std::size_t count_dead_letters() const {
    const auto listed = sim.client<troupe::admin::ActorAdmin>()
                            .listPending("popular.Puppet", "", true, true, capnp::Data::Reader())
                            .wait();
    return listed->getItems().size();
  }
  std::size_t index_of(const std::string& node) const {
    std::size_t index = 0;
    while (sim.name(index) != node) ++index;
    return index;
  }
  bool has_logged(const std::string& text) const { return sim.log().find(text) != std::string::npos; }

  simulation& sim;
  puppet_script& script;
};

inline void simulate(std::uint64_t seeds, const simulation::test& test) {
  const auto outcome = troupe::testing::simulate(seeds, test);
  CHECK_MESSAGE(outcome, outcome);
}

}  // namespace popular
