// Tests for the guarantees that every built-in policy must meet, and for custom policies.
#include <memory>
#include <string_view>

#include <doctest/doctest.h>

#include <troupe/balancing/policy.hpp>

#include "core/balancing/policy_fixture.hpp"
#include "support/policy_kinds.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE(
    "every policy prefers a healthy untried replica to one that is unresponsive, draining, unreachable or "
    "tried") {
  for (const auto kind : policy_kinds()) {
    CAPTURE(to_string(kind));
    replica_set_fixture fixture(5, kind);
    fixture.replicas.set_flag(0, health_flag::unresponsive, true);
    fixture.replicas.set_flag(1, health_flag::draining, true);
    fixture.replicas.set_flag(4, health_flag::unreachable, true);
    const replica_index tried[] = {2};
    pick_args args;
    args.tried = tried;
    CHECK(fixture.pick(args).replica == 3);
    for (std::uint64_t key = 0; key < 50; ++key) {
      args.key = key;
      CHECK(fixture.pick(args).replica == 3);
    }
  }
}

TEST_CASE("every policy picks an eligible replica however few remain") {
  for (const auto kind : policy_kinds()) {
    CAPTURE(to_string(kind));
    replica_set_fixture fixture(40, kind);
    fixture.warm_up();
    for (std::uint32_t last_unreachable = 0; last_unreachable < 39; ++last_unreachable) {
      fixture.replicas.set_flag(last_unreachable, health_flag::unreachable, true);
      for (std::uint64_t key = 0; key < 10; ++key) {
        CHECK(fixture.pick(args_with_key(key)).replica > last_unreachable);
        CHECK(fixture.pick().replica > last_unreachable);
      }
    }
  }
}

TEST_CASE("every policy gives identical replicas equal shares") {
  for (const auto kind : policy_kinds()) {
    CAPTURE(to_string(kind));
    replica_set_fixture fixture(4, kind);
    fixture.warm_up();
    for (const auto& [replica, count] : simulate_calls(fixture, 4000)) {
      CHECK(count > 800);
      CHECK(count < 1200);
    }
  }
}

TEST_CASE("every policy gives a new replica a fair share of the calls") {
  for (const auto kind : policy_kinds()) {
    CAPTURE(to_string(kind));
    replica_set_fixture fixture(4, kind);
    fixture.warm_up();
    simulate_calls(fixture, 1000);
    const replica_index new_replica = fixture.add_replica();
    const int early_calls = simulate_calls(fixture, 100)[new_replica];
    CHECK(early_calls >= 1);
    CHECK(early_calls <= 50);
    fixture.now += 5s;
    const int later_calls = simulate_calls(fixture, 2000)[new_replica];
    CHECK(later_calls > 240);
    CHECK(later_calls < 600);
  }
}

TEST_CASE("every policy sends only a few calls to a new replica that never responds") {
  for (const auto kind : policy_kinds()) {
    CAPTURE(to_string(kind));
    const int lost = count_calls_to_unresponsive_new_replica(kind);
    CHECK(lost >= 1);
    CHECK(lost <= 20);
  }
}

TEST_CASE("a custom policy can pick by the same statistics as the built-in policies") {
  class custom_policy final : public policy {
   public:
    std::string_view name() const override { return "freshest"; }
    pick_result pick(const candidates& eligible, const pick_args&, random_source&) override {
      replica_index best = eligible[0];
      for (replica_index i : eligible)
        if (eligible.local_in_flight(i) < eligible.local_in_flight(best)) best = i;
      return {best};
    }
  };
  replica_set_fixture fixture(3);
  fixture.pick_policy = std::make_unique<custom_policy>();
  for (int i = 0; i < 9; ++i) fixture.begin_attempt();
  for (replica_index i = 0; i < 3; ++i) CHECK(fixture.explain_replica(i).in_flight == 3);
}
