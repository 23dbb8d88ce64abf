// The order of a service's versions, and the gate of a new replica.
#include <doctest/doctest.h>

#include "node/versions/schema_gate.hpp"
#include "support/contains.hpp"

namespace versions_test {

using namespace troupe;
using namespace troupe::versions;

replica make_replica(const std::string& name, std::uint64_t digest, std::uint64_t since,
                     std::string label = "") {
  return {.node = {hash_of(name)},
          .name = name,
          .version = {.schema_digest = digest, .label = std::move(label)},
          .serving_since = since};
}

std::string serving_names(std::vector<replica> replicas, const rpc::traffic_shares& shares = {}) {
  std::string names;
  for (const auto& version : order_versions(std::move(replicas), shares))
    if (version.is_serving()) names += "[" + version.describe() + "]";
  return names;
}

TEST_CASE("versions are ordered by their first replica, and canaries come last") {
  const std::vector replicas{make_replica("a", 1, 30), make_replica("b", 2, 20, "v2"),
                             make_replica("c", 1, 10), make_replica("d", 3, 0),
                             make_replica("e", 4, 5, "v4")};
  CHECK(serving_names(replicas) == "[e][a and 1 more][b][d]");
  CHECK(serving_names(replicas, {.canaries = {{"v4", 5}}}) == "[a and 1 more][b][d][e]");
  CHECK(serving_names(replicas, {.canaries = {{"v2", 0}}, .replica_weights = {{"d", 0}}}) ==
        "[e][a and 1 more]");
  CHECK(serving_names(replicas, {.canaries = {{"v2", 100}}}) == "[b]");
}

TEST_CASE("a version on standby is the best if no other is ready") {
  auto stable = make_replica("stable", 1, 10);
  stable.readiness = ready_state::not_ready;
  const auto best =
      best_versions(order_versions({stable, make_replica("canary", 2, 0, "v2")}, {.canaries = {{"v2", 0}}}));
  REQUIRE(best.size() == 1);
  CHECK(best.front().describe() == "canary");
}

TEST_CASE("the majority decides between the policy files of replicas that started as one version") {
  std::vector replicas{make_replica("a", 1, 10), make_replica("b", 1, 10), make_replica("c", 1, 10)};
  replicas[0].version.policy_file = "edited";
  CHECK(serving_names(replicas) == "[b and 1 more][a]");
  replicas[1].version.policy_file = "edited";
  CHECK(serving_names(replicas) == "[a and 1 more][c]");
}

TEST_CASE("a version gets its age when it first serves, and later replicas inherit it") {
  auto own = make_replica("own", 2, 0, "v2");
  const auto since_with = [&](const replica& other, const rpc::traffic_shares& shares = {}) {
    return next_serving_since(order_versions({own, other}, shares), own.name, own.version, 0, 100);
  };
  CHECK(since_with(make_replica("old", 1, 50)) == 100);
  CHECK(since_with(make_replica("clock ahead", 1, 500)) == 501);
  CHECK(since_with(make_replica("same", 2, 70, "v2")) == 70);
  CHECK(since_with(make_replica("old", 1, 50), {.canaries = {{"v2", 0}}}) == 0);
}

TEST_CASE("the gate fetches nothing while all replicas have its schema") {
  schema_gate gate(1);
  const auto ordered = order_versions({make_replica("a", 1, 10), make_replica("b", 1, 20, "v2")}, {});
  CHECK(gate.update(ordered, {}).empty());
  CHECK(gate.decide(ordered, false, {}).state == ready_state::ready);
}

TEST_CASE("the gate waits a limited time for a schema, and still refuses a conflict that it finds later") {
  schema_gate gate(2);
  const auto ordered = order_versions({make_replica("old", 1, 10)}, {});
  const time_point start{};
  CHECK(gate.update(ordered, start) == std::vector<std::uint64_t>{1});
  CHECK(gate.update(ordered, start).empty());
  gate.on_fetch_failed(1, "timed out", start + schema_gate::fetch_timeout / 2);
  CHECK(gate.decide(ordered, false, {}).state == ready_state::starting);
  gate.on_fetch_failed(1, "timed out", start + schema_gate::fetch_timeout);
  CHECK(gate.decide(ordered, false, {}).state == ready_state::ready);
  CHECK(contains(gate.decide(ordered, false, {}).warning, "old: timed out"));
  gate.on_compared(1, "Order.cents");
  CHECK(gate.decide(ordered, false, {}).state == ready_state::refused);
}

TEST_CASE("a version whose replicas are all stuck does not close the gate") {
  std::vector replicas{make_replica("a", 1, 10), make_replica("b", 1, 10)};
  schema_gate gate(2);
  gate.update(order_versions(replicas, {}), {});
  gate.on_compared(1, "Order.cents");
  replicas[0].is_stuck = true;
  CHECK(gate.decide(order_versions(replicas, {}), false, {}).state == ready_state::refused);
  replicas[1].is_stuck = true;
  CHECK(gate.decide(order_versions(replicas, {}), false, {}).state == ready_state::ready);
}

TEST_CASE("a refusal outlasts an outage and a restart of the old version, but not its end") {
  auto old_replica = make_replica("old", 1, 10);
  schema_gate gate(2);
  const time_point start{};
  const auto state_with = [&](std::vector<replica> replicas, duration elapsed) {
    const auto ordered = order_versions(std::move(replicas), {});
    gate.update(ordered, start + elapsed);
    gate.on_compared(1, "Order.cents");
    return gate.decide(ordered, false, start + elapsed).state;
  };
  CHECK(state_with({old_replica}, 0s) == ready_state::refused);
  old_replica.readiness = ready_state::not_ready;
  CHECK(state_with({old_replica}, 1h) == ready_state::refused);
  CHECK(state_with({}, 2h) == ready_state::refused);
  CHECK(state_with({old_replica}, 2h + 1s) == ready_state::refused);
  CHECK(state_with({}, 3h) == ready_state::refused);
  CHECK(state_with({}, 3h + schema_gate::restart_grace) == ready_state::ready);
}

}  // namespace versions_test
