// Tests the membership simulator's invariant checker. The first tests feed it hand-written events, and the
// last ones run whole clusters with corrupted packets or settings. The invariants are listed in
// invariant_checker.hpp.
#include <cstdint>
#include <functional>
#include <memory>
#include <simulator/membership/cluster.hpp>
#include <simulator/membership/invariant_checker.hpp>
#include <simulator/membership/trial.hpp>
#include <string>
#include <utility>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::simulator;
using membership::event_kind;
using membership::state;

namespace {

/// A checker for three running nodes. Tests feed it the events that node 0 reports about node 1.
struct checker_fixture {
  checker_fixture() : checker(16) {
    for (std::uint64_t node = 0; node < 3; ++node)
      checker.on_start(static_cast<std::uint32_t>(node), make_record(node, 1), now);
  }

  static membership::member_record make_record(std::uint64_t node, std::uint64_t epoch) {
    membership::member_record member;
    member.id = {node_id{node + 1}, {epoch}};
    member.attributes =
        membership::make_attributes("node-" + std::to_string(node), *parse_endpoint("10.0.0.1:7000"));
    member.incarnation = 3;
    member.mode = membership::mode::ready;
    return member;
  }
  static membership::event make_event(event_kind kind, state new_state, std::uint64_t incarnation = 3,
                                      std::uint64_t epoch = 1) {
    const auto actual = make_record(1, epoch);
    membership::event new_event{kind, {}};
    new_event.subject.id = actual.id;
    new_event.subject.name = actual.attributes->name;
    new_event.subject.address = actual.attributes->address;
    new_event.subject.incarnation = incarnation;
    new_event.subject.mode = actual.mode;
    new_event.subject.state = new_state;
    return new_event;
  }
  void observe(const membership::event& observed,
               invariant_checker::arrival arrival_kind = invariant_checker::arrival::first) {
    checker.observe(0, observed, arrival_kind, faults, now);
    now += 1s;
  }
  int violated_invariant() const {
    return checker.first_violation() ? checker.first_violation()->invariant : 0;
  }

  time_point now{1h};
  invariant_checker checker;
  fault_context faults{never, true, 0s};
};

cluster_options default_options() { return {.seed = 1}; }

}  // namespace

TEST_CASE("a node's normal lifecycle violates no invariant") {
  checker_fixture fixture;
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive));
  fixture.observe(checker_fixture::make_event(event_kind::suspected, state::suspect));
  fixture.checker.on_stop(1, invariant_checker::stop_reason::crashed, fixture.now);
  fixture.observe(checker_fixture::make_event(event_kind::died, state::dead));
  fixture.checker.expect_crash_detected(1, 10s, fixture.now);
  fixture.observe(checker_fixture::make_event(event_kind::forgotten, state::dead));
  CHECK(fixture.violated_invariant() == 0);
}

TEST_CASE("an incarnation that the node never had violates invariant 1") {
  checker_fixture fixture;
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive, 4));
  CHECK(fixture.violated_invariant() == 1);
}

TEST_CASE("a dead node that becomes alive at the same incarnation violates invariant 2") {
  checker_fixture fixture;
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive));
  fixture.observe(checker_fixture::make_event(event_kind::died, state::dead));
  fixture.observe(checker_fixture::make_event(event_kind::refuted, state::alive));
  CHECK(fixture.violated_invariant() == 2);
}

TEST_CASE("an older epoch that reappears after the node was forgotten violates invariant 2") {
  checker_fixture fixture;
  fixture.checker.on_stop(1, invariant_checker::stop_reason::crashed, fixture.now);
  fixture.checker.on_start(1, checker_fixture::make_record(1, 2), fixture.now);
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive, 3, 2));
  fixture.checker.on_stop(1, invariant_checker::stop_reason::left, fixture.now);
  fixture.observe(checker_fixture::make_event(event_kind::left, state::left, 3, 2));
  fixture.observe(checker_fixture::make_event(event_kind::forgotten, state::left, 3, 2));
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive, 3, 1));
  CHECK(fixture.violated_invariant() == 2);
}

TEST_CASE("different attributes at the same incarnation violate invariant 3") {
  checker_fixture fixture;
  auto inconsistent = checker_fixture::make_event(event_kind::joined, state::alive);
  inconsistent.subject.mode = membership::mode::draining;
  fixture.observe(inconsistent);
  CHECK(fixture.violated_invariant() == 3);
}

TEST_CASE("declaring a node dead without a fault violates invariant 4") {
  checker_fixture fixture;
  fixture.faults = {};
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive));
  fixture.observe(checker_fixture::make_event(event_kind::died, state::dead));
  CHECK(fixture.violated_invariant() == 4);
}

TEST_CASE("a crashed node that is still seen as alive violates invariants 5 and 6") {
  for (const int invariant : {5, 6}) {
    checker_fixture fixture;
    fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive));
    fixture.checker.on_stop(1, invariant_checker::stop_reason::crashed, fixture.now);
    invariant == 5 ? fixture.checker.expect_convergence(10s, fixture.now)
                   : fixture.checker.expect_crash_detected(1, 10s, fixture.now);
    CHECK(fixture.violated_invariant() == invariant);
  }
}

TEST_CASE("an event without a change or a change without an event violates invariant 9") {
  checker_fixture fixture;
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive));
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive));
  CHECK(fixture.violated_invariant() == 9);
  checker_fixture unannounced;
  unannounced.observe(checker_fixture::make_event(event_kind::suspected, state::suspect));
  CHECK(unannounced.violated_invariant() == 9);
}

TEST_CASE("a replayed packet that has an effect violates invariant 10") {
  checker_fixture fixture;
  fixture.observe(checker_fixture::make_event(event_kind::joined, state::alive));
  fixture.observe(checker_fixture::make_event(event_kind::suspected, state::suspect),
                  invariant_checker::arrival::replay);
  CHECK(fixture.violated_invariant() == 10);
}

TEST_CASE("the checker detects packets that were modified in transit") {
  const auto run_with_mutator = [](const std::function<void(membership::packet&)>& mutator) {
    cluster sim(default_options());
    sim.start_together(8);
    sim.run(2s);
    sim.set_packet_mutator(mutator);
    sim.crash(3);
    sim.publish(5, 2);
    sim.run(60s);
    return sim.checker().first_violation() ? sim.checker().first_violation()->invariant : 0;
  };
  CHECK(run_with_mutator([](membership::packet&) {}) == 0);
  CHECK(run_with_mutator([](membership::packet& packet) {
          for (auto& update : packet.updates)
            if (update.state == state::suspect) update.incarnation += 7;
        }) == 1);
  CHECK(run_with_mutator([](membership::packet& packet) {
          for (auto& update : packet.updates)
            if (update.registration) {
              auto modified = *update.registration;
              modified.zone = "elsewhere";
              update.registration = std::make_shared<const membership::registration>(std::move(modified));
            }
        }) == 3);
  CHECK(run_with_mutator([](membership::packet& packet) {
          while (!packet.updates.empty() && packet.updates.size() < 30)
            packet.updates.push_back(packet.updates.front());
        }) == 7);
}

TEST_CASE("the checker detects a partition that never heals and a cluster whose events are missing") {
  const auto parsed = parse_cluster_scenario(R"(
    # The seeds crash, and each side forgets the other.
    nodes = 9
    duration = "100s"
    settle = "30s"
    settings = { reconnect_timeout = 10 }
    fault = [{ kind = "crash", nodes = [0, 1, 2], at = "1s" },
             { kind = "cut", nodes = [3, 4, 5], at = "1s", duration = "90s" }]
  )",
                                             "test.toml");
  REQUIRE_MESSAGE(parsed, (parsed ? "" : parsed.error().message));
  const auto run_result = run_scenario(parsed->front(), 1);
  REQUIRE(run_result.first_violation);
  CHECK(run_result.first_violation->invariant == 5);

  cluster sim(default_options());
  sim.start_together(4);
  sim.run(1s);
  invariant_checker fresh_checker(16);
  for (std::uint32_t node = 0; node < 4; ++node)
    fresh_checker.on_start(node, sim.protocol(node).self(), sim.now());
  fresh_checker.verify_view(0, sim.protocol(0), sim.now());
  REQUIRE(fresh_checker.first_violation());
  CHECK(fresh_checker.first_violation()->invariant == 9);
}
