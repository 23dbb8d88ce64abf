// Tests that calls from many nodes take effect once, although the actors forget the results of settled calls.
// To try more random seeds, set TROUPE_SEEDS.
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "cell.troupe.hpp"

namespace many_callers {

using namespace troupe;
using testing::fault, testing::simulation;

struct execution {
  std::uint64_t call = 0;
  std::uint64_t previous = 0;  // the index of the execution whose state this one has replaced
};
/// All runs of a handler, including those that were rolled back. Index 0 is the initial state.
using executions = std::vector<execution>;

/// Stores the index of its latest execution, from which the test can follow all that took effect.
class chained_cell final : public cells::CellService {
 public:
  explicit chained_cell(executions* all) : all_(*all) {}

  task<GetResults> get(context&) override { co_return {.value = state_->value}; }
  task<> set(context&, std::uint64_t call) override {
    all_.push_back({call, state_->value});
    state_.edit()->value = all_.size() - 1;
    co_return;
  }

 private:
  executions& all_;
};

constexpr std::int64_t key_count = 6;

std::multiset<std::uint64_t> find_effects(simulation& sim, const executions& all) {
  std::multiset<std::uint64_t> calls;
  for (std::int64_t key = 0; key < key_count; ++key)
    for (auto index = sim.client<cells::Cell>().get(key).timeout(1min).wait().value; index != 0;
         index = all[index].previous)
      calls.insert(all[index].call);
  return calls;
}

/// Has each of `callers` make calls until `end`, and returns those that succeeded.
std::vector<std::uint64_t> make_calls(simulation& sim, const simulation::nodes& callers, time_point end) {
  std::vector<std::uint64_t> succeeded;
  std::uint64_t last_call = 0;
  sim.run(3 * callers.size(), [&](std::size_t user) -> task<> {
    const auto stub = sim[callers[user % callers.size()]].client<cells::Cell>();
    while (sim.now() < end) {
      const auto call = ++last_call;
      const auto timeout = sim.random.below(4) == 0 ? 200ms : 8000ms;
      const auto reply = co_await stub.set(sim.random.below(key_count), call).timeout(timeout).result();
      if (reply) succeeded.push_back(call);
      co_await troupe::sleep(1ms * sim.random.below(200));
    }
  });
  return succeeded;
}

TEST_CASE("many callers: no call runs twice if attempts are delayed or lost during handoffs" *
          doctest::test_suite("slow")) {
  const auto outcome = testing::simulate(4, [](simulation& sim) {
    auto& all = sim.make_fixture<executions>(1u);
    const auto owners = sim.add("owner", 3, [store = store_of(sim), &all](node& host_node) {
      host_virtual<chained_cell>(host_node, store, &all);
    });
    const auto callers = sim.add("caller", 4, [](node&) {});
    sim.wait(7s);
    sim.start_faults({.kinds = {fault::drain, fault::kill, fault::freeze, fault::cut, fault::lossy_network,
                                fault::store_lost_reply, fault::store_delay},
                      .nodes = owners,
                      .mean_interval = 1s,
                      .max_duration = 6s});
    const auto succeeded = make_calls(sim, callers, sim.now() + 30s);
    sim.stop_faults();
    const auto effects = find_effects(sim, all);
    for (const auto call : effects) sim.check(effects.count(call) == 1, "no call takes effect twice");
    for (const auto call : succeeded) sim.check(effects.contains(call), "a successful call takes effect");
    sim.check(succeeded.size() > 100, "the test makes progress");
  });
  CHECK_MESSAGE(outcome, outcome);
}

}  // namespace many_callers
