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
  using State = Tally;
  using virtual_actor::delete_actor;
  using virtual_actor::send_message;
  using virtual_actor::set_reminder;

  puppet(const troupe::actor_key&, troupe::state<State> saved, const puppet_script* script, std::string node)
      : state(saved),
        history(saved, "history"),
        items(saved, "items"),
        host(std::move(node)),
        script_(*script) {}

  task<Tally> run(context& ctx, std::string, std::string step, std::uint64_t number) override {
    auto& tally = state.edit();
    ++tally.count;
    tally.last_number = number;
    if (const auto found = script_.find(step); found != script_.end())
      co_await found->second(*this, ctx, number);
    co_return tally;
  }
  task<> on_reminder(context& ctx, const troupe::reminder&) override {
    return script_.at("reminder")(*this, ctx, 0);
  }
  task<Tally> read(context& ctx, std::string) override {
    if (script_.contains("read")) co_await script_.at("read")(*this, ctx, 0);
    co_return *state;
  }
  task<Tally> peek(context&, std::string) const override {
    const auto current = state.snapshot();
    co_return *current;
  }
  task<> watch(context&, std::string, troupe::sink<Tally, Tally> tallies) const override {
    auto current = state.snapshot();
    co_await tallies.open(*current);
    for (;;) {
      co_await state.changed(current);
      current = state.snapshot();
      co_await tallies.send(*current);
    }
  }

  troupe::state<State> state;
  troupe::state_log<Tally> history;
  troupe::state_map<std::uint64_t, Tally> items;
  const std::string host;

 private:
  const puppet_script& script_;
};

struct puppet_cluster {
  puppet_cluster(simulation& owner, std::size_t nodes, const troupe::service_config& config = {})
      : sim(owner), script(owner.make_fixture<puppet_script>()) {
    sim.add("node", nodes, [store = store_of(sim), steps = &script, config](troupe::node& node) {
      troupe::host_virtual<puppet>(node, config, store, steps, node.name());
    });
    sim.wait(nodes > 1 ? 7s : 1s);
  }
  auto stub() const { return sim.client<Puppet>(); }
  void run(const std::string& key, const std::string& step, std::uint64_t number = 0) const {
    const auto reply = stub().run(key, step, number).wait();
    sim.check(reply, reply ? "" : reply.error().explain());
  }
  std::uint64_t count_of(const std::string& key) const {
    return stub().read(key).timeout(60s).wait().value().count;
  }
  auto dead_letters() const {
    return sim.client<troupe::admin::ActorAdmin>()
        .listPending("popular.Puppet", "", true, true, capnp::Data::Reader())
        .wait();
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
