// Tests the replication of traffic policies on whole clusters in virtual time.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <simulator/membership/cluster.hpp>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "membership/swim/member_feed.hpp"
#include "membership/swim/observer_view.hpp"

namespace troupe::simulator::test::policies {

cluster_options options_for(std::uint64_t seed) { return {.seed = seed}; }

bool has_equal_stores(const cluster& sim) {
  const auto digest_of = [&](std::uint32_t node) { return sim.policies(node).digest(); };
  return std::ranges::all_of(sim.running_nodes(), [&](std::uint32_t node) {
    return digest_of(node) == digest_of(sim.running_nodes().front());
  });
}

/// A client that subscribes to one node. Its connection has no delay or loss.
struct client {
  client() { view.copy_value_to(policies); }
  std::shared_ptr<policy_store> policies = std::make_shared<policy_store>();
  std::uint32_t source = 0;
  std::optional<membership::member_feed> feed;  // empty while the client has no source
  membership::observer_view view{100};
};

/// A cluster of 4 to 11 nodes and some clients, which all undergo random changes.
class churning_cluster {
 public:
  explicit churning_cluster(std::uint64_t seed) : sim(options_for(seed)), random(seed) {
    sim.start_together(4 + random.below(8));
  }

  /// Applies a policy, restarts a node, adds a node or adds a client, and then lets up to 4 s pass.
  void step() {
    const auto node = random.below(sim.size());
    const auto action = random.below(6);
    if (action == 0) restart(node);
    if (action == 1) add_node(node);
    if (action == 2) clients.try_emplace(clients.size());
    if (action >= 3) apply(node, action == 3 ? "shop.Search" : "shop.Cart");
    sim.run(random.below(4) == 0 ? 0ms : random.below(4000) * 1ms);
    poll_clients();
  }
  void apply(std::uint32_t node, const std::string& service) {
    sim.apply_policy(node, service, "policy " + std::to_string(random()));
  }
  void add_node(std::uint32_t seed_node) {
    sim.start(sim.add_node(), {seed_node, 0});
    sim.set_faults(faults_);  // tells the invariant checker that a node may no longer be alone on its side
  }
  void set_faults(std::vector<fault> faults) { sim.set_faults(faults_ = std::move(faults)); }
  void poll_clients() {
    for (auto& [id, reader] : clients) {
      if (!reader.feed) reader.feed.emplace(sim.protocol(reader.source = random.below(sim.size())));
      reader.feed->request(id, sim.now());
      const auto response = reader.feed->take_due(sim.protocol(reader.source).has_joined(), sim.now() + 1s);
      std::vector<membership::member> changed;
      reader.view.apply(response.value().message, sim.now(), changed);
    }
  }

  cluster sim;
  random_source random;
  std::map<std::size_t, client> clients;

 private:
  void restart(std::uint32_t node) {
    for (auto& [id, reader] : clients)
      if (reader.source == node) reader.feed.reset();
    sim.crash(node);
    sim.start(node, {0, 1, 2});
  }

  std::vector<fault> faults_;
};

/// Returns the time of the newest revision of `service` on any node.
auto newest_anywhere(const cluster& sim, const std::string& service) {
  std::uint64_t newest = 0;
  for (const auto node : sim.running_nodes())
    for (const auto& revision : sim.policies(node).history(service))
      newest = std::max(newest, revision.wall_micros);
  return newest;
}

TEST_CASE("after conflicting changes in a partition, all nodes and clients agree on one policy") {
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    CAPTURE(seed);
    churning_cluster world(seed);
    auto& sim = world.sim;
    const fault loss{.kind = fault_kind::loss, .rate = 0.2 * world.random.uniform()};
    fault partition{.kind = fault_kind::cut};
    for (auto node = 1 + world.random.below(sim.size() - 1); node > 0; --node)
      partition.nodes.push_back(node - 1);
    const auto last_node = sim.size() - 1;
    world.step();
    world.set_faults({loss, partition});
    for (auto steps = world.random.below(20); steps > 0; --steps) world.step();
    world.apply(0, "shop.Cart");
    world.apply(last_node, "shop.Cart");
    REQUIRE_FALSE(has_equal_stores(sim));
    world.set_faults({loss});
    for (auto steps = world.random.below(4); steps > 0; --steps) world.step();

    const auto winner = newest_anywhere(sim, "shop.Cart");
    world.add_node(last_node);
    world.clients.try_emplace(world.clients.size());
    const auto delay = sim.run_until(120s, [&] { return has_equal_stores(sim); });
    const auto& violation = sim.checker().first_violation();
    REQUIRE_MESSAGE(!violation, (violation ? violation->text : ""));
    REQUIRE(delay);
    world.poll_clients();
    const auto current = sim.policies(0).current();
    CHECK(current.at(0).wall_micros == winner);
    for (const auto node : sim.running_nodes()) CHECK(sim.policies(node).current() == current);
    for (const auto& [id, reader] : world.clients) CHECK(reader.policies->current() == current);
  }
}

TEST_CASE("a policy reaches 100 nodes within a second") {
  std::vector<duration> delays;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    cluster sim(options_for(seed));
    sim.start_together(100);
    sim.run(2s);
    sim.apply_policy(7, "shop.Cart", "max_attempts = 3");
    const auto delay = sim.run_until(
        10s, [&] { return has_equal_stores(sim); }, 10ms);
    REQUIRE(delay);
    delays.push_back(*delay);
  }
  std::ranges::sort(delays);
  MESSAGE("median ", delays[10] / 1ms, " ms, maximum ", delays.back() / 1ms, " ms");
  // In about one run in a hundred, the pushes miss a node, which then notices the difference in its pings.
  CHECK(delays[18] <= 1s);
}

TEST_CASE("an idle cluster sends as much with policies as without") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    const auto idle_traffic = [&](int policy_count) {
      cluster sim(options_for(seed));
      sim.start_together(16);
      for (int i = 0; i < policy_count; ++i) sim.apply_policy(0, "s" + std::to_string(i), "hedge = true");
      sim.run(30s);
      REQUIRE(has_equal_stores(sim));
      const auto before = sim.stats();
      sim.run(300s);
      const auto bytes = sim.stats().packet_bytes + sim.stats().stream_bytes;
      return static_cast<double>(bytes - before.packet_bytes - before.stream_bytes) / (16 * 300);
    };
    const double with_policies = idle_traffic(100), without = idle_traffic(0);
    MESSAGE(with_policies, " bytes per second and node with policies, and ", without, " without");
    CHECK(with_policies == doctest::Approx(without).epsilon(0.01));  // The timers have jitter.
  }
}

TEST_CASE("a policy survives if its node leaves right after it was applied") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    cluster sim(options_for(seed));
    sim.start_together(2 + static_cast<std::uint32_t>(seed % 5));
    sim.apply_policy(1, "shop.Cart", "max_attempts = 2");
    sim.apply_policy(1, "shop.Cart", "max_attempts = 3");
    sim.leave(1, 3s);
    REQUIRE(sim.run_until(
        1s, [&] { return sim.protocol(1).is_leave_done(); }, 1ms));
    sim.crash(1);
    REQUIRE(sim.run_until(10s, [&] { return has_equal_stores(sim); }));
    CHECK(sim.policies(0).history("shop.Cart").size() == 2);
  }
}

}  // namespace troupe::simulator::test::policies
