// Tests calls to a method that only some replicas of an actor have, on whole nodes in virtual time.
#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "components/virtual_actors/cell.hpp"

namespace new_method {

using namespace troupe;
using testing::simulation;

/// An earlier version, which has only the method `set`.
struct old_cell final : test::cell {
  using cell::cell;
  static const interface_descriptor& descriptor() {
    static const auto reduced = [] {
      auto full = cell::descriptor();
      full.methods = {std::ranges::find(full.methods, "set", &method_descriptor::name), 1};
      return full;
    }();
    return reduced;
  }
};

TEST_CASE("a call to a new method moves its actor, and only during the rollout" *
          doctest::test_suite("slow")) {
  const auto outcome = testing::simulate(3, [](simulation& sim) {
    const auto host_new = [store = store_of(sim)](node& host) { host_virtual<test::cell>(host, store, ""); };
    sim.add("old", 2, [store = store_of(sim)](node& host) { host_virtual<old_cell>(host, store, ""); });
    const auto cell_client = sim.client<cells::Cell>();
    REQUIRE(cell_client.set(0, 7).result().wait());
    CHECK(cell_client.get(0).result().wait().error().code == code::unimplemented);
    sim.add("new", 1, host_new);
    const auto count_on_first_new = [&] {
      sim.wait(10s);
      int count = 0;
      for (int key = 0; key < 60; ++key)
        count += cell_client.set(key, 7).result().wait().replica() == sim[2].self().node;
      return count;
    };
    CHECK(count_on_first_new() < 40);
    sim.run(60, [&](std::size_t key) -> task<> {
      const auto reply = co_await cell_client.get(static_cast<std::int64_t>(key)).timeout(1s).result();
      sim.check(reply && reply->value == 7, reply ? "the state is kept" : reply.error().explain());
    });
    CHECK(count_on_first_new() == 60);
    sim.add("newer", 2, host_new);
    for (const std::size_t index : {0, 1}) sim.drain(index);
    CHECK(count_on_first_new() < 40);
  });
  CHECK_MESSAGE(outcome, outcome);
}

}  // namespace new_method
