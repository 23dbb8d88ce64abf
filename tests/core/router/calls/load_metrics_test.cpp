// Tests how routers follow the load metrics of replicas, and the costs of calls.
#include "base/rpc/load_metrics.hpp"

#include <algorithm>
#include <cmath>
#include <deque>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace troupe::router::test::load_metrics {

/// Callers whose score has only the metric "usage", and replicas that respond at once.
struct fleet {
  fleet(std::size_t caller_count, std::size_t replica_count) : usage(replica_count, 0) {
    for (std::size_t seed = 1; seed <= caller_count; ++seed) {
      auto& caller = callers.emplace_back(options(), seed);
      caller.connect_nodes(static_cast<int>(replica_count));
      caller.set_traffic_policy({.weights = {{"cost", 0}, {"load", 0}}, .metrics = {{"usage", 4}}});
    }
  }

  /// Lets each caller make `rate` calls per second for `time`, and returns each replica's share of them.
  std::vector<double> run(duration time, int rate) {
    std::vector<double> shares(usage.size());
    const auto calls = time * rate * std::ssize(callers) / 1s;
    for (int call = 0; call < calls; ++call) {
      auto& caller = callers[random.below(static_cast<std::uint32_t>(callers.size()))];
      caller.now = now += time / calls;
      shares[serve(caller)] += 1 / static_cast<double>(calls);
    }
    return shares;
  }

  std::size_t serve(router_fixture& caller) {
    caller.out.clear();
    caller.start_call();
    const auto sent = caller.last<send_attempt>();
    caller.respond(sent.attempt, code::ok, &report_of(index_of(sent.to)));
    for (const auto& asked : caller.all<probe>())
      caller.core.on_probe_response(asked.to, caller.echo, report_of(index_of(asked.to)), now);
    return index_of(sent.to);
  }

  static std::size_t index_of(node_id node) {
    int number = 1;
    while (node_number(number) != node) ++number;
    return static_cast<std::size_t>(number - 1);
  }

  const rpc::load_report& report_of(std::size_t replica) {
    encoded.clear();
    if (usage[replica]) rpc::append_load_metric(encoded, {name, static_cast<float>(*usage[replica])});
    return report = {.workers = 1, .metrics = encoded};
  }

  std::deque<router_fixture> callers;
  std::vector<std::optional<double>> usage;
  time_point now{1000s};
  random_source random{1};
  std::string name = "usage", encoded;
  rpc::load_report report;
};

/// Lets each replica report its utilization `delay` seconds late, and returns the shares of each second.
std::vector<std::vector<double>> follow_utilization(fleet& world, std::size_t delay, double first_capacity) {
  std::vector<std::vector<double>> shares;
  while (shares.size() < 70) {
    shares.push_back(world.run(1s, 30));
    for (std::size_t replica = 0; replica < 3 && shares.size() > delay; ++replica)
      world.usage[replica] =
          2.1 * shares[shares.size() - 1 - delay][replica] / (replica == 0 ? first_capacity : 1);
  }
  return shares;
}

TEST_CASE("twenty callers that follow a lagging metric do not move to one replica and back" *
          doctest::test_suite("slow")) {
  for (const std::size_t delay : {0u, 3u, 6u}) {
    CAPTURE(delay);
    fleet world(20, 3);
    world.usage = {.3, .7, .7};
    const auto shares = follow_utilization(world, delay, 1);
    for (std::size_t second = 0; second < shares.size(); ++second)
      CHECK(std::ranges::max(shares[second]) < (second < 40 ? .6 : .43));
  }
}

TEST_CASE("a replica that reports a lower utilization for the same calls gets more of them") {
  fleet world(20, 3);
  const auto shares = follow_utilization(world, 1, 2);
  for (std::size_t second = 40; second < shares.size(); ++second)
    CHECK(std::abs(shares[second][0] - .46) < .08);
}

TEST_CASE("a replica whose metric stays high loses its calls, and gets them back when it recovers") {
  fleet world(1, 3);
  world.usage = {0, 0, 1};
  CHECK(world.run(1s, 300)[2] < .25);
  world.run(5s, 100);
  CHECK(world.run(5s, 100)[2] < .01);
  world.usage[2] = 0;
  world.run(25s, 100);
  CHECK(world.run(5s, 100)[2] > .25);
}

TEST_CASE("utilization has a weight unless the policy lists metrics") {
  fleet world(1, 3);
  world.name = rpc::utilization_metric;
  world.usage = {0, 0, 1};
  CHECK(world.run(10s, 100)[2] > .25);
  world.callers.front().set_traffic_policy({});
  world.run(10s, 100);
  CHECK(world.run(5s, 100)[2] < .01);
}

TEST_CASE("a missing or non-finite value neither attracts nor repels calls") {
  constexpr double infinity = std::numeric_limits<double>::infinity();
  for (const auto value :
       std::vector<std::optional<double>>{std::nullopt, std::nan(""), infinity, -infinity}) {
    fleet world(1, 3);
    world.usage = {.8, .8, value};
    CHECK(std::abs(world.run(30s, 100)[2] - 1. / 3) < .04);
  }
}

TEST_CASE("an explanation shows each metric until its report is stale") {
  fleet world(1, 2);
  world.usage = {.5, .5};
  world.run(1s, 100);
  auto& caller = world.callers.front();
  const auto last_term = [&] {
    return caller.core.explain(caller.echo, caller.now).candidates.at(0).terms.back();
  };
  CHECK(last_term().name == "usage");
  CHECK(last_term().value == doctest::Approx(.5));
  CHECK(last_term().weight == 4);
  caller.set_traffic_policy({});
  CHECK(last_term().reported == .5);
  CHECK(last_term().weight == 0);
  caller.set_traffic_policy({.metrics = {{"usage", 1}}});
  caller.now += rpc::load_metric_lifetime;
  CHECK_FALSE(last_term().reported);
}

TEST_CASE("one large call counts as much as many small ones, also while its stream is open") {
  router_fixture fixture;
  warm_up_replicas(fixture, 2);
  const auto start = [&](float cost) {
    auto spec = fixture.spec(rpc::idempotency::none, 1h);
    spec.cost = cost;
    fixture.core.begin(spec, fixture.now, fixture.out);
    const auto sent = fixture.last<send_attempt>();
    fixture.core.on_response(sent.attempt, {.opens_stream = true}, fixture.now, fixture.out);
    return sent;
  };
  const auto large = start(20);
  std::vector<send_attempt> streams{large};
  for (int i = 0; i < 30; ++i) CHECK(streams.emplace_back(start(.25)).to != large.to);
  for (const auto& stream : streams)
    fixture.core.on_stream_end(stream.attempt, {.outcome = rpc::attempt_outcome::lost}, fixture.now);
  for (const auto& candidate : fixture.core.explain(fixture.echo, fixture.now).candidates)
    CHECK((candidate.inputs.load == 0 && candidate.in_flight == 0));
}

}  // namespace troupe::router::test::load_metrics
