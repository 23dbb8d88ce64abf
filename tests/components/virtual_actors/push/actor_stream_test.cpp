// Tests the streams and interleaved methods of virtual actors in deterministic simulations.
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "match.hpp"

namespace push {

namespace {

void simulate_streams(std::uint64_t seeds, const simulation::test& test) {
  const auto outcome = troupe::testing::simulate(seeds, test);
  CHECK_MESSAGE(outcome, outcome);
}

std::uint64_t next_goals(auto& scores) {
  const auto score = scores.next().wait();
  return score ? score->goals : 0;
}

std::size_t index_of(const simulation& sim, const std::string& name) {
  std::size_t index = 0;
  while (sim.name(index) != name) ++index;
  return index;
}

}  // namespace

TEST_CASE("streams and interleaved methods run during a turn, and see only committed state") {
  simulate_streams(1, [](simulation& sim) {
    host_matches(sim);
    const auto matches = sim.client<Match>();
    sim.check(matches.score("m").result().wait(), "the first goal counts");
    matches.review("m").then([](auto) {});
    sim.wait(1s);
    const auto started = sim.now();
    auto scores = matches.watch("m", 0).result().wait();
    sim.check(next_goals(scores) == 1, "the stream sends the committed state");
    sim.check(matches.peek("m").wait() == 1, "peek returns the committed state");
    for (const bool spawn : {false, true}) {
      const auto misuse = matches.misuse("m", spawn).result().wait();
      sim.check(!misuse && misuse.error().code == troupe::code::failed_precondition,
                "an interleaved method cannot join the running turn");
    }
    sim.check(sim.now() - started < 1s, "none of them waits for the turn");
    sim.check(matches.score("m").result().wait(), "the stream does not block a turn");
    sim.check(next_goals(scores) == 2, "the stream never sees the edit that was rolled back");
  });
}

TEST_CASE("an interleaved method does not wait for the turn that activates the actor") {
  simulate_streams(1, [](simulation& sim) {
    host_matches(sim);
    const auto matches = sim.client<Match>();
    sim.wait(10s);
    const auto started = sim.now();
    matches.review("m").then([](auto) {});
    sim.check(matches.peek("m").result().wait() && sim.now() - started < 2s,
              "peek returns before the review ends");
    sim.check(matches.peekAtSelf("other").result().wait(),
              "a turn can call an interleaved method of its own actor");
    sim.check(matches.relay("m").result().wait(),
              "a call from an interleaved method to the busy actor is no cycle");
  });
}

TEST_CASE("a stream resumes after its owner is drained or killed" * doctest::test_suite("slow")) {
  simulate_streams(2, [](simulation& sim) {
    const auto& probe = host_matches(sim);
    const auto matches = sim.client<Match>();
    auto scores = matches.watch("m", 0).result().wait();
    for (std::uint64_t goals = 1; goals <= 4; ++goals) {
      const auto owner = index_of(sim, probe.last_host);
      const auto started = sim.now();
      goals % 2 == 0 ? sim.kill(owner) : sim.drain(owner);
      sim.check(sim.now() - started < 8s, "the stream does not delay the shutdown");
      sim.check(matches.score("m").result().wait(), "the new owner accepts a goal");
      sim.check(next_goals(scores) == goals, "the stream continues with that goal");
      sim.restart(owner);
      sim.wait(10s);
    }
  });
}

TEST_CASE("a stream leaves an owner that has been cut off from the other nodes" *
          doctest::test_suite("slow")) {
  simulate_streams(1, [](simulation& sim) {
    const auto& probe = host_matches(sim);
    const auto matches = sim.client<Match>();
    sim.wait(10s);
    auto scores = matches.watch("m", 0).result().wait();
    const auto owner = index_of(sim, probe.last_host);
    sim.partition({owner}, {(owner + 1) % 3, (owner + 2) % 3});
    sim.wait(20s);
    sim.check(matches.score("m").result().wait(), "the new owner accepts a goal");
    sim.check(next_goals(scores) == 1, "the stream sees that goal");
  });
}

TEST_CASE("a stream leaves an owner that has lost the store, and survives a store outage" *
          doctest::test_suite("slow")) {
  simulate_streams(1, [](simulation& sim) {
    const auto& probe = host_matches(sim);
    const auto matches = sim.client<Match>();
    sim.wait(10s);
    auto scores = matches.watch("m", 0).result().wait();
    sim.impair_store(index_of(sim, probe.last_host), {.is_down = true});
    sim.check(sim.eventually([&] { return matches.score("m").result().wait(); }, 30s),
              "the new owner accepts a goal");
    sim.check(next_goals(scores) == 1, "the stream sees that goal");
    sim.impair_whole_store({.is_down = true});
    sim.wait(20s);
    sim.impair_whole_store({});
    sim.check(sim.eventually([&] { return matches.score("m").result().wait(); }, 30s), "the actor recovers");
    sim.check(next_goals(scores) == 2, "the stream continues after the outage");
  });
}

TEST_CASE("no handler sees an edit that the store has failed to save") {
  simulate_streams(1, [](simulation& sim) {
    host_matches(sim);
    const auto matches = sim.client<Match>();
    sim.wait(10s);
    sim.check(matches.score("m").result().wait(), "the first goal counts");
    sim.impair_whole_store({.is_down = true});
    sim.check(!matches.score("m").timeout(1s).result().wait(), "the second goal is not saved");
    sim.wait(20s);
    sim.impair_whole_store({});
    sim.check(sim.eventually([&] { return matches.peek("m").result().wait(); }, 30s), "the actor recovers");
    sim.check(matches.peek("m").wait() == 1, "a snapshot does not have that goal");
    sim.check(matches.score("m").result().wait() && matches.peek("m").wait() == 2, "neither does a turn");
  });
}

TEST_CASE("a stream survives any number of deactivations without an item") {
  simulate_streams(1, [](simulation& sim) {
    host_matches(sim);
    const auto matches = sim.client<Match>();
    sim.wait(10s);
    auto scores = matches.watch("m", 0).result().wait();
    for (int i = 0; i < 8; ++i, sim.wait(1s))
      sim.check(matches.erase("m").result().wait(), "the actor is deleted");
    sim.check(matches.score("m").result().wait() && next_goals(scores) == 1, "the stream is still open");
  });
}

TEST_CASE("a stream resumes on a new object after the actor is deleted") {
  simulate_streams(1, [](simulation& sim) {
    const auto& probe = host_matches(sim);
    const auto matches = sim.client<Match>();
    sim.wait(10s);
    auto scores = matches.watch("m", 0).result().wait();
    sim.check(matches.erase("m").result().wait() && matches.score("m").result().wait(),
              "the actor is deleted and used again");
    sim.check(next_goals(scores) == 1, "the stream sees the new actor");
    sim.check(probe.activations == 2 && probe.live_objects == 1, "the old object is destroyed");
  });
}

TEST_CASE("an open stream keeps its actor active, and a cancelled one does not") {
  simulate_streams(1, [](simulation& sim) {
    troupe::service_config config;
    config.actors.idle_timeout = 1s;
    const auto& probe = host_matches(sim, config);
    sim.wait(10s);
    {
      const auto scores = sim.client<Match>().watch("m", 0).result().wait();
      sim.wait(5s);
      sim.check(probe.activations == 1 && probe.live_objects == 1, "the actor stays active");
    }
    sim.wait(3s);
    sim.check(probe.live_objects == 0, "the idle actor is deactivated");
  });
}

}  // namespace push
