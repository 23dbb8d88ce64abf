// Tests the membership protocol on whole clusters in virtual time.
#include <cstdint>
#include <simulator/membership/cluster.hpp>
#include <simulator/membership/random_faults.hpp>
#include <simulator/membership/trial.hpp>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::simulator;
using membership::event_kind;
using membership::state;

namespace {

constexpr std::uint64_t seeds[] = {1, 2, 3, 4, 5};

cluster_options default_options(std::uint64_t seed) { return {.seed = seed}; }

/// A simulated cluster that fails the test on destruction if any invariant was violated.
class checked_cluster : public cluster {
 public:
  explicit checked_cluster(const cluster_options& options) : cluster(options) {}
  explicit checked_cluster(std::uint64_t seed) : cluster(default_options(seed)) {}
  ~checked_cluster() {
    const auto& first_violation = checker().first_violation();
    CHECK_MESSAGE(!first_violation, (first_violation ? first_violation->text : ""));
  }

  /// Starts `count` nodes over one second, each joining through node 0, and waits until all of them agree on
  /// the membership.
  void grow_to(std::uint32_t count) {
    for (std::uint32_t node = 0; node < count; ++node) {
      if (node >= size()) add_node();
      start(node, {0});
      run(duration(1s) / count);
    }
    REQUIRE(run_until(15s, [&] { return has_converged(); }));
  }
  std::uint64_t event_count(event_kind kind) const {
    return checker().stats().events[static_cast<std::size_t>(kind)];
  }
  bool all_observe(std::uint32_t subject, state expected) const {
    for (const auto node : running_nodes())
      if (node != subject && checker().observed_state(node, subject) != expected) return false;
    return true;
  }
  std::uint64_t false_deaths() const { return checker().stats().false_deaths; }
};

fault partition_below(std::uint32_t boundary) {
  fault split{.kind = fault_kind::cut};
  for (std::uint32_t node = 0; node < boundary; ++node) split.nodes.push_back(node);
  return split;
}

fault packet_loss(double loss_rate) { return {.kind = fault_kind::loss, .rate = loss_rate}; }

}  // namespace

TEST_CASE("nodes that join through one seed learn all members and services within seconds") {
  for (const std::uint32_t size : {2, 3, 5, 16, 64}) {
    for (const auto seed : seeds) {
      CAPTURE(seed);
      CAPTURE(size);
      checked_cluster sim(seed);
      for (std::uint32_t node = 0; node < size; ++node) sim.add_node();
      for (std::uint32_t node = 0; node < size; ++node) sim.start(node, {0});
      CHECK(sim.run_until(size <= 16 ? 3s : 12s, [&] { return sim.has_converged(); }));
      CHECK(sim.stats().largest_packet <= membership::options{}.max_packet_bytes);
      CHECK(sim.event_count(event_kind::joined) == size * (size - 1));
    }
  }
}

TEST_CASE("nodes that share a seed list can start in any order") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    checked_cluster sim(seed);
    for (int node = 0; node < 4; ++node) sim.add_node();
    for (const std::uint32_t node : {3, 1}) sim.start(node, {0, 1, 2, 3});
    sim.run(3s);
    for (const std::uint32_t node : {2, 0}) sim.start(node, {0, 1, 2, 3});
    CHECK(sim.run_until(15s, [&] { return sim.has_converged(); }));
  }
}

TEST_CASE("a healthy cluster suspects no node and sends little traffic") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    checked_cluster sim(seed);
    sim.grow_to(16);
    sim.run(600s);
    CHECK(sim.event_count(event_kind::suspected) == 0);
    CHECK(sim.event_count(event_kind::died) == 0);
    CHECK(sim.has_converged());
    const auto before = sim.stats();
    sim.run(100s);
    // In the steady state, a node sends only pings, acks, and an occasional push-pull sync that finds no
    // differences.
    const auto bytes = sim.stats().packet_bytes + sim.stats().stream_bytes;
    CHECK((bytes - before.packet_bytes - before.stream_bytes) / (16 * 100) < 500);
    sim.verify_views();
  }
}

TEST_CASE("5% packet loss causes no false deaths and the views converge afterwards") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    checked_cluster sim(seed);
    sim.grow_to(32);
    sim.set_faults({packet_loss(.05)});
    sim.run(300s);
    CHECK(sim.network_counters().lost > 100);
    CHECK(sim.false_deaths() == 0);
    sim.set_faults({});
    CHECK(sim.run_until(30s, [&] { return sim.has_converged(); }));
  }
}

TEST_CASE("all nodes detect a crash within the bounds of the suspicion timeout") {
  for (const std::uint32_t size : {3, 5, 16, 64}) {
    for (const auto seed : seeds) {
      CAPTURE(seed);
      CAPTURE(size);
      checked_cluster sim(seed);
      sim.grow_to(size);
      sim.crash(1);
      const auto bounds = suspicion_bounds_for(membership::options{}, size);
      // Any one node may need two passes through its member list to probe the crashed node. But all nodes
      // probe in parallel, so the crash is first noticed much sooner.
      const auto elapsed =
          sim.run_until(bounds.max_timeout + 10s, [&] { return sim.all_observe(1, state::dead); });
      REQUIRE(elapsed);
      CHECK(*elapsed >= bounds.min_timeout);
      if (size >= 16) CHECK(*elapsed <= bounds.min_timeout + 8s);
      CHECK(sim.false_deaths() == 0);
    }
  }
}

TEST_CASE("the survivors converge within 75 seconds after 90% of the nodes crash") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    checked_cluster sim(seed);
    sim.start_together(200);
    sim.run(5s);
    for (std::uint32_t node = 20; node < 200; ++node) sim.crash(node);
    CHECK(sim.run_until(75s, [&] { return sim.has_converged(); }));
    CHECK(sim.false_deaths() == 0);
  }
}

TEST_CASE("the local preset detects a crash within a few seconds") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    auto options = default_options(seed);
    options.protocol = membership::options::local();
    checked_cluster sim(options);
    sim.grow_to(6);
    sim.crash(2);
    CHECK(sim.run_until(4s, [&] { return sim.all_observe(2, state::dead); }));
    CHECK(sim.false_deaths() == 0);
  }
}

TEST_CASE("all nodes learn of a graceful leave within a second even if the process exits early") {
  for (const auto linger : {duration(2s), duration(20ms)}) {
    for (const auto seed : seeds) {
      CAPTURE(seed);
      checked_cluster sim(seed);
      sim.grow_to(32);
      sim.leave(5, linger);
      CHECK(sim.run_until(1s, [&] { return sim.all_observe(5, state::left); }));
      sim.run(60s);
      CHECK(sim.event_count(event_kind::suspected) == 0);
    }
  }
}

TEST_CASE(
    "twenty nodes handle fifty joins and leaves per second with bounded member lists and no stale entries") {
  constexpr std::uint32_t stable_nodes = 20, transient_nodes = 1500, concurrent_transients = 50;
  for (const auto seed : seeds) {
    CAPTURE(seed);
    auto options = default_options(seed);
    options.protocol.max_members = 1000;
    checked_cluster sim(options);
    sim.grow_to(stable_nodes);
    for (std::uint32_t transient = 0; transient < transient_nodes + concurrent_transients; ++transient) {
      if (transient < transient_nodes) sim.start(sim.add_node(), {transient % stable_nodes});
      if (transient >= concurrent_transients)
        sim.leave(stable_nodes + transient - concurrent_transients, 500ms);
      sim.run(20ms);
      REQUIRE(sim.protocol(0).members().size() <= options.protocol.max_members);
    }
    CHECK_MESSAGE(sim.run_until(10s, [&] { return sim.has_converged(); }),
                  sim.checker().describe_disagreement());
    CHECK(sim.false_deaths() == 0);
  }
}

TEST_CASE("all nodes learn of a restart within seconds and do not declare the old process dead") {
  for (const auto address : {new_address::same, new_address::another}) {
    for (const auto disk_state : {disk::kept, disk::lost}) {
      for (const auto seed : seeds) {
        CAPTURE(seed);
        checked_cluster sim(seed);
        sim.grow_to(32);
        sim.crash(5);
        sim.run(500ms);
        sim.start(5, {0}, disk_state, address);
        CHECK(sim.run_until(3s, [&] { return sim.has_converged(); }));
        sim.run(60s);
        CHECK(sim.event_count(event_kind::died) == 0);
        CHECK(sim.has_converged());
      }
    }
  }
}

TEST_CASE("a partition into two halves heals without rejoining through a seed") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    checked_cluster sim(seed);
    sim.grow_to(24);
    sim.set_faults({partition_below(12)});
    sim.run(180s);
    REQUIRE(sim.checker().observed_state(0, 20) == state::dead);
    REQUIRE(sim.checker().observed_state(20, 0) == state::dead);
    const auto deaths = sim.event_count(event_kind::died);
    sim.set_faults({});
    CHECK(sim.run_until(20s, [&] { return sim.has_converged(); }));
    sim.run(120s);
    CHECK(sim.event_count(event_kind::died) == deaths);
    CHECK(sim.has_converged());
  }
}

TEST_CASE("an isolated node does not declare others dead and rejoins within seconds") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    checked_cluster sim(seed);
    sim.grow_to(16);
    sim.set_faults({partition_below(1)});
    sim.run(600s);
    REQUIRE(sim.checker().observed_state(7, 0) == state::dead);
    CHECK(sim.checker().observed_state(0, 7) != state::dead);
    sim.set_faults({});
    CHECK(sim.run_until(20s, [&] { return sim.has_converged(); }));
  }
}

TEST_CASE("a paused node rejoins after it resumes and does not suspect other nodes") {
  for (const auto pause : {1s, 3s, 10s, 30s}) {
    for (const auto seed : seeds) {
      CAPTURE(seed);
      CAPTURE(pause.count());
      checked_cluster sim(seed);
      sim.grow_to(16);
      sim.pause(3, pause);
      sim.run(pause - 1ms);
      const auto deaths = sim.event_count(event_kind::died);
      sim.run(1ms);
      CHECK(sim.run_until(10s, [&] { return sim.has_converged(); }));
      CHECK(sim.event_count(event_kind::died) == deaths);
      for (std::uint32_t node = 0; node < 16; ++node)
        if (node != 3) CHECK(sim.protocol(node).self().incarnation == sim.protocol(0).self().incarnation);
    }
  }
}

TEST_CASE("a registration that is too large for a packet reaches all nodes over streams") {
  for (const auto seed : seeds) {
    CAPTURE(seed);
    checked_cluster sim(seed);
    sim.grow_to(16);
    sim.publish(7, 80);
    CHECK(!sim.has_converged());
    CHECK(sim.run_until(10s, [&] { return sim.has_converged(); }));
    for (const auto node : sim.running_nodes())
      CHECK(sim.protocol(node).find(sim.id(7))->registration.services.size() == 80);
    CHECK(sim.stats().largest_packet <= membership::options{}.max_packet_bytes);
  }
}

TEST_CASE("two hundred random fault schedules violate no invariant") {
  const auto summary = run_schedules(1, 200, 2);
  CHECK_MESSAGE(!summary.failing, summary.failure_message
                                      << "\n"
                                      << (summary.failing ? to_toml(*summary.failing) : ""));
  CHECK(summary.runs == 200);
  for (const char* kind : {"crash", "restart", "pause", "block", "cut", "loss", "delay", "leave", "join",
                           "publish", "packets duplicated", "packets late", "packets replayed", "disks lost"})
    CHECK_MESSAGE(summary.fired_faults.contains(kind), kind);
}
