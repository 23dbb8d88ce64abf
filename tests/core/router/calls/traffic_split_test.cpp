// Tests for canary routing, through the router's state machine.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "router_fixture.hpp"
#include "support/policy_kinds.hpp"

namespace troupe::router::test::canary {

/// Stable replicas have the numbers from 1, and canaries those from `first_canary`.
constexpr int first_canary = 501;

struct canary_fixture : router_fixture {
  using router_fixture::router_fixture;

  void announce(int number, std::string version) {
    node_view node = view(number);
    node.version = std::move(version);
    update_node(node);
    if (number >= first_canary) canaries.insert(node_number(number));
  }
  void set_canary(double percent) { set_traffic_policy({.shares = {.canaries = {{"v2", percent}}}}); }

  void connect(int stable_count, int canary_count, std::uint32_t basis_points) {
    set_canary(basis_points / 100.);
    connect_nodes(stable_count);
    for (int i = first_canary; i < first_canary + canary_count; ++i) {
      announce(i, "v2");
      link_up(i);
    }
  }
  /// Completes one call, and returns the node that served it.
  node_id serve(std::optional<std::uint64_t> key = {}) {
    out.clear();
    call_spec call = spec();
    call.affinity = key;
    core.begin(call, now, out);
    const auto sent = last<send_attempt>();
    now += 100us;
    respond(sent.attempt);
    ++served[sent.to];
    return sent.to;
  }
  int count_canary_calls(int calls) {
    int count = 0;
    for (int i = 0; i < calls; ++i) count += canaries.contains(serve());
    return count;
  }

  std::set<node_id> canaries;
  std::map<node_id, int> served;
};

TEST_CASE("a 5% canary gets 4 to 6% of the calls under every policy, and none once it is gone") {
  for (const auto policy : balancing::policy_kinds()) {
    CAPTURE(to_string(policy));
    canary_fixture fixture;
    REQUIRE(fixture.set_policy(policy));
    fixture.connect(3, 2, 500);
    const int canary_calls = fixture.count_canary_calls(10'000);
    CHECK(canary_calls >= 400);
    CHECK(canary_calls <= 600);
    fixture.set_status(first_canary, node_status::gone);
    fixture.link_down(first_canary + 1);
    CHECK(fixture.count_canary_calls(200) == 0);
  }
}

TEST_CASE("version labels without a percentage do not affect routing") {
  canary_fixture fixture;
  REQUIRE(fixture.set_policy(balancing::policy_kind::round_robin));
  fixture.connect_nodes(3);
  fixture.announce(first_canary, "v2");
  fixture.link_up(first_canary);
  CHECK(fixture.count_canary_calls(100) == 25);
}

TEST_CASE("round robin rotates evenly within each version") {
  canary_fixture fixture;
  REQUIRE(fixture.set_policy(balancing::policy_kind::round_robin));
  fixture.connect(3, 2, 5000);
  fixture.count_canary_calls(600);
  CHECK(fixture.served[node_number(1)] - fixture.served[node_number(3)] <= 1);
  CHECK(fixture.served[node_number(first_canary)] - fixture.served[node_number(first_canary + 1)] <= 1);
}

TEST_CASE("a version at 0% gets no retries, and gets calls only if no other replica is left") {
  canary_fixture fixture;
  fixture.connect(1, 1, 0);
  CHECK(fixture.count_canary_calls(200) == 0);
  fixture.out.clear();
  fixture.start_call();
  fixture.reject(fixture.last<send_attempt>().attempt, code::unavailable);
  fixture.advance(2s);
  for (const auto& sent : fixture.all<send_attempt>()) CHECK(sent.to == node_number(1));
  fixture.set_status(1, node_status::draining);
  CHECK(fixture.count_canary_calls(20) == 20);
}

TEST_CASE("a version at 0% takes over while all other replicas are unresponsive") {
  canary_fixture fixture;
  fixture.connect(2, 1, 0);
  fixture.start_call(rpc::idempotency::idempotent);
  for (const int stable : {1, 2}) fixture.time_out(node_number(stable));
  fixture.advance(50ms);
  CHECK(fixture.last<send_attempt>().to == node_number(first_canary));
  CHECK(fixture.count_canary_calls(20) == 20);
  fixture.core.on_pong(node_number(1), fixture.now);
  CHECK(fixture.count_canary_calls(20) == 0);
}

TEST_CASE("a call waits for a congested replica instead of going to a version at 0%") {
  canary_fixture fixture;
  fixture.connect(1, 1, 0);
  fixture.serve();
  fixture.out.clear();
  fixture.core.on_link_congested(node_number(1), true, fixture.now, fixture.out);
  fixture.start_call();
  CHECK(fixture.sent_count() == 0);
  fixture.core.on_link_congested(node_number(1), false, fixture.now, fixture.out);
  CHECK(fixture.last<send_attempt>().to == node_number(1));

  fixture.core.on_link_congested(node_number(1), true, fixture.now, fixture.out);
  SUBCASE("until the connection fails") { fixture.link_down(1); }
  SUBCASE("until the replica drains") { fixture.set_status(1, node_status::draining); }
  SUBCASE("until the replica is gone") { fixture.set_status(1, node_status::gone); }
  CHECK(fixture.count_canary_calls(5) == 5);
}

TEST_CASE("a retry stays within its version until it has tried all of that version's replicas") {
  canary_fixture fixture;
  fixture.connect(3, 2, 9999);
  fixture.start_call();
  for (int i = 0; i < 2; ++i) {
    CHECK(fixture.canaries.contains(fixture.last<send_attempt>().to));
    fixture.reject(fixture.last<send_attempt>().attempt, code::resource_exhausted);
    fixture.advance(200ms);
  }
  CHECK_FALSE(fixture.canaries.contains(fixture.last<send_attempt>().to));
}

TEST_CASE("a hedge for tail latency stays within its version") {
  for (const int stable_count : {1, 2}) {
    canary_fixture fixture;
    fixture.connect(stable_count, 1, 1);
    fixture.count_canary_calls(300);
    fixture.out.clear();
    call_spec call = fixture.spec(rpc::idempotency::read_only);
    call.traits.hedge = rpc::hedging::on;
    fixture.core.begin(call, fixture.now, fixture.out);
    fixture.advance(20ms);
    CHECK(fixture.core.stats().hedges == (stable_count == 1 ? 0 : 1));
  }
}

TEST_CASE("a new policy changes the split at once, and a version without replicas gets no share") {
  canary_fixture fixture;
  fixture.connect(2, 2, 10'000);
  CHECK(fixture.count_canary_calls(50) == 50);
  fixture.set_traffic_policy({.shares = {.canaries = {{"v2", 0}, {"v3", 100}}}});
  CHECK(fixture.count_canary_calls(50) == 0);
  fixture.set_traffic_policy({.policy = balancing::policy_kind::round_robin});
  CHECK(fixture.count_canary_calls(100) == 50);
}

TEST_CASE("a weight reduces a replica's calls under every policy") {
  for (const auto kind : balancing::policy_kinds()) {
    CAPTURE(to_string(kind));
    canary_fixture fixture;
    fixture.connect(5, 0, 0);
    fixture.set_traffic_policy(
        {.policy = kind,
         .shares = {.replica_weights = {{fixture.view(1).name, 0}, {fixture.view(2).name, 40}}}});
    fixture.count_canary_calls(4000);
    CHECK(fixture.served[node_number(1)] == 0);
    CHECK(fixture.served[node_number(2)] > 250);  // of 1,000 without a weight
    CHECK(fixture.served[node_number(2)] < 600);
  }
}

TEST_CASE("a weight also holds if calls overlap, so that the replica is less busy than the others") {
  canary_fixture fixture;
  fixture.connect(3, 0, 0);
  fixture.count_canary_calls(100);
  fixture.advance(10s);
  fixture.set_traffic_policy({.shares = {.replica_weights = {{fixture.view(1).name, 50}}}});
  fixture.out.clear();
  for (int i = 0; i < 100; ++i) fixture.start_call();
  const auto count = std::ranges::count(fixture.all<send_attempt>(), node_number(1), &send_attempt::to);
  CHECK((count > 14 && count < 26));
}

TEST_CASE("a weight moves only its share of the replica's affinity keys, and no others") {
  canary_fixture fixture;
  fixture.connect(4, 0, 0);
  std::vector<node_id> owners;
  for (std::uint64_t key = 0; key < 800; ++key) owners.push_back(fixture.serve(mix(key)));
  fixture.set_traffic_policy({.shares = {.replica_weights = {{fixture.view(1).name, 80}}}});
  int moved = 0;
  for (std::uint64_t key = 0; key < 800; ++key) {
    if (fixture.serve(mix(key)) == owners[key]) continue;
    CHECK(owners[key] == node_number(1));
    ++moved;
  }
  CHECK((moved > 20 && moved < 60));
}

TEST_CASE("a replica that is out of rotation leaves its share to others, and serves only as a last resort") {
  canary_fixture fixture;
  fixture.connect(1, 1, 0);
  fixture.set_traffic_policy(
      {.shares = {.canaries = {{"v2", 100}}, .replica_weights = {{fixture.view(first_canary).name, 0}}}});
  CHECK(fixture.count_canary_calls(100) == 0);
  const auto report = fixture.core.explain(fixture.echo, fixture.now);
  CHECK(std::ranges::count_if(report.candidates, [](const auto& candidate) {
          return candidate.exclusion_reason.starts_with("out of rotation");
        }) == 1);
  fixture.link_down(1);
  CHECK(fixture.count_canary_calls(10) == 10);
}

TEST_CASE("an affinity key keeps its replica on all routers, and stays on the canary as the share grows") {
  canary_fixture first({}, 1), second({}, 2);
  for (auto* fixture : {&first, &second}) {
    REQUIRE(fixture->set_policy(balancing::policy_kind::consistent_hash));
    fixture->connect(40, 2, 1000);
  }
  std::vector<std::uint64_t> canary_keys;
  for (std::uint64_t key = 0; key < 1000; ++key) {
    const node_id replica = first.serve(key);
    REQUIRE(second.serve(key) == replica);
    if (first.canaries.contains(replica)) canary_keys.push_back(key);
  }
  CHECK(canary_keys.size() > 70);
  CHECK(canary_keys.size() < 130);
  first.set_canary(25);
  for (const auto key : canary_keys) CHECK(first.canaries.contains(first.serve(key)));
}

TEST_CASE("a pinned call reaches a version at 0%") {
  canary_fixture fixture;
  fixture.connect(2, 1, 0);
  call_spec call = fixture.spec();
  call.pinned_node = node_number(first_canary);
  fixture.core.begin(call, fixture.now, fixture.out);
  CHECK(fixture.last<send_attempt>().to == call.pinned_node);
}

TEST_CASE("the first call of a new router does not go to a canary just because it connects first") {
  canary_fixture fixture;
  fixture.add_node(1);
  fixture.set_canary(0);
  fixture.announce(first_canary, "v2");
  fixture.start_call();
  fixture.link_up(first_canary);
  CHECK(fixture.sent_count() == 0);
  fixture.link_up(1);
  CHECK(fixture.last<send_attempt>().to == node_number(1));
}

TEST_CASE("a router that connects to a subset of the replicas has a subset of each version") {
  options config;
  config.aperture = 4;
  canary_fixture fixture(config);
  for (int i = 0; i < 60; ++i) fixture.update_node(fixture.view(1000 + i, "test.Front"));
  for (int i = 1; i <= 100; ++i) fixture.add_node(i);
  fixture.set_canary(5);
  fixture.announce(first_canary, "v2");
  fixture.start_call();
  CHECK(fixture.all<dial>().size() == 5);
  for (const dial& request : fixture.all<dial>())
    fixture.core.on_link_up(request.to, fixture.now, fixture.out);
  const int canary_calls = fixture.count_canary_calls(2000);
  CHECK(canary_calls > 60);
  CHECK(canary_calls < 140);
}

TEST_CASE("an explanation lists the canaries and weights each replica by its version's share") {
  canary_fixture fixture;
  fixture.connect(1, 1, 500);
  const auto report = fixture.core.explain(fixture.echo, fixture.now);
  REQUIRE(report.canaries.size() == 1);
  CHECK(report.canaries.front().percent == 5);
  for (const auto& replica : report.candidates)
    CHECK(replica.pick_probability == doctest::Approx(replica.version == "v2" ? .05 : .95));
}

}  // namespace troupe::router::test::canary
