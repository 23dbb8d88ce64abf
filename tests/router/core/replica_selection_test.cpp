// Where whole routers send their calls, in virtual time: with application errors, varying await times and
// bursts.
#include <cmath>
#include <vector>

#include <doctest/doctest.h>

#include "virtual_cluster.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

/// The first `faulty` of `total` replicas have the fault.
std::vector<replica_fault> replicas_with(const replica_fault& fault, std::size_t faulty, std::size_t total) {
  std::vector<replica_fault> replicas(faulty, fault);
  replicas.resize(total);
  return replicas;
}

std::vector<replica_fault> healthy_replicas(std::size_t total) { return std::vector<replica_fault>(total); }

/// Ten flows that together have about exponentially distributed work and wait, with the means of `flow`.
std::vector<call_flow> with_varying_times(const call_flow& flow) {
  std::vector<call_flow> flows(10, flow);
  for (std::size_t i = 0; i < flows.size(); ++i) {
    const double factor = -std::log((static_cast<double>(i) + .5) / 10);
    flows[i].rate /= 10;
    flows[i].work = from_seconds(to_seconds(flow.work) * factor);
    flows[i].wait = from_seconds(to_seconds(flow.wait) * factor);
  }
  return flows;
}

void check_even_shares(const virtual_cluster& cluster, std::size_t replicas, duration begin, duration end) {
  for (std::size_t replica = 0; replica < replicas; ++replica) {
    CAPTURE(replica);
    const double relative = cluster.traffic_share(replica, begin, end) * static_cast<double>(replicas);
    CHECK(relative > .75);
    CHECK(relative < 1.25);
  }
}

}  // namespace

// --- Application errors ---------------------------------------------------------------------------------

TEST_CASE("new routers avoid a majority of replicas that return an application error at once") {
  virtual_cluster cluster(replicas_with({.code = code::aborted}, 6, 8), 10);
  const double round_robin = 6. / 8;
  SUBCASE("successes take 10 ms") {
    cluster.run({{.rate = 100, .end = 40s, .work = 10ms}});
    CHECK(cluster.error_rate(0s, 5s) < round_robin / 2);
    CHECK(cluster.error_rate(5s) < .1);
  }
  SUBCASE("successes take long enough to be hedged or to look like a slow replica") {
    cluster.run(with_varying_times({.rate = 8, .end = 200s, .work = 100ms}));
    CHECK(cluster.error_rate(0s, 20s) < round_robin);
    CHECK(cluster.error_rate(20s) < round_robin / 2);
  }
  SUBCASE("successes wait for a backend") {
    cluster.run({{.rate = 100, .end = 20s, .work = 1ms, .wait = 100ms}});
    CHECK(cluster.error_rate(0s, 5s) < round_robin);
    CHECK(cluster.error_rate(5s) < .1);
  }
}

TEST_CASE("new routers prefer the only replica of eight that succeeds") {
  virtual_cluster cluster(replicas_with({.code = code::aborted}, 7, 8), 10);
  cluster.run({{.rate = 50, .end = 30s, .work = 10ms}});
  CHECK(cluster.error_rate(0s, 5s) < 7. / 8);
  CHECK(cluster.error_rate(5s) < .5);
}

TEST_CASE("a replica that returns an error for every key loses its keys until it recovers") {
  options config;
  SUBCASE("dynamic_score") {}
  SUBCASE("consistent_hash") { config.policy = balancing::policy_kind::consistent_hash; }
  SUBCASE("maglev") { config.policy = balancing::policy_kind::maglev; }
  virtual_cluster cluster(replicas_with({.code = code::aborted, .end = 10s}, 1, 5), 1, config);
  cluster.run({{.rate = 200, .end = 25s, .work = 5ms, .keys = 100}});
  CHECK(cluster.error_rate(0s, 2s) < .1);  // round robin: 0.2
  CHECK(cluster.error_rate(2s, 10s) < .01);
  CHECK(cluster.traffic_share(0, 20s) > .1);
}

TEST_CASE("errors that depend on the key move no keys") {
  std::vector<call_flow> flows;
  SUBCASE("some keys are missing, and one of them is popular") {
    flows = {{.rate = 280, .keys = 70},
             {.rate = 80, .first_key = 100, .keys = 30, .code = code::not_found},
             {.rate = 40, .first_key = 999, .keys = 1, .code = code::not_found}};
  }
  SUBCASE("most keys are missing, but one popular key is present") {
    flows = {{.rate = 300, .keys = 1},
             {.rate = 30, .first_key = 10, .keys = 3000},
             {.rate = 70, .first_key = 10'000, .keys = 7000, .code = code::not_found}};
  }
  SUBCASE("a scan of missing keys begins") {
    flows = {{.rate = 100, .keys = 100},
             {.rate = 400, .begin = 5s, .first_key = 100, .keys = 10'000, .code = code::not_found}};
  }
  for (call_flow& flow : flows) flow.end = 10s;
  virtual_cluster cluster(healthy_replicas(4));
  cluster.run(flows);
  CHECK_FALSE(cluster.has_ejected());
  // Some calls move in any case, because their key's owner is busy.
  for (call_flow& flow : flows) flow.code = code::ok;
  virtual_cluster without_errors(healthy_replicas(4));
  without_errors.run(flows);
  CHECK(cluster.moved_share() < without_errors.moved_share() + .005);
}

TEST_CASE("errors that are faster or slower than successes eject no healthy replica") {
  std::vector<call_flow> flows{{.rate = 200, .end = 5s}, {.rate = 200, .end = 5s, .code = code::not_found}};
  SUBCASE("faster") { flows[0].wait = 400ms; }
  SUBCASE("slower") { flows[1].wait = 400ms; }
  virtual_cluster cluster(replicas_with({.connect_time = 2s}, 1, 4));
  cluster.run(flows);
  CHECK_FALSE(cluster.has_ejected());
}

// --- Await times ----------------------------------------------------------------------------------------

TEST_CASE("equal replicas get equal shares if only some calls await something") {
  for (const double long_share : {.3, .5, .7, .9}) {
    CAPTURE(long_share);
    virtual_cluster cluster(healthy_replicas(4));
    cluster.run({{.rate = 300 * (1 - long_share), .end = 10s, .work = 8ms},
                 {.rate = 300 * long_share, .end = 10s, .work = 8ms, .wait = 400ms}});
    check_even_shares(cluster, 4, 0s, 5s);
    check_even_shares(cluster, 4, 5s, 10s);
  }
}

TEST_CASE("replicas with a slow backend are avoided until it recovers") {
  for (const std::size_t slow : {1u, 3u}) {
    CAPTURE(slow);
    virtual_cluster cluster(replicas_with({.wait_factor = 10, .end = 15s}, slow, 4));
    cluster.run(with_varying_times({.rate = 200, .end = 45s, .work = 1ms, .wait = 50ms}));
    CHECK(cluster.traffic_share(0, 8s, 15s) < .05);
    check_even_shares(cluster, 4, 40s, 45s);
  }
}

TEST_CASE("a replica whose backend has recovered rarely stays without calls") {
  int starved = 0;
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    virtual_cluster cluster(replicas_with({.wait_factor = 10, .end = 15s}, 3, 4), 1, {}, seed);
    cluster.run(with_varying_times({.rate = 200, .end = 45s, .work = 1ms, .wait = 50ms}));
    for (std::size_t replica = 0; replica < 3; ++replica)
      starved += cluster.traffic_share(replica, 40s, 45s) < .15 ? 1 : 0;
  }
  CHECK(starved <= 4);  // of 90
}

// --- Bursts ---------------------------------------------------------------------------------------------

TEST_CASE("bursts spread evenly, although the replicas last served different calls") {
  std::uint16_t method = 0;
  SUBCASE("of the same method") {}
  SUBCASE("of another method") { method = 3; }
  std::vector<call_flow> flows{{.rate = 20, .end = 27s, .work = 1ms, .timeout = 10s}};
  for (duration begin = 3s; begin < 27s; begin += 6s)
    flows.push_back({.burst = 900,
                     .begin = begin,
                     .work = 10ms,
                     .timeout = 4s,
                     .method = method,
                     .idempotency = rpc::idempotency::none});
  virtual_cluster cluster(healthy_replicas(3));
  cluster.run(flows);
  CHECK(cluster.error_rate() == 0);
  for (duration begin = 3s; begin < 27s; begin += 6s) check_even_shares(cluster, 3, begin, begin + 1s);
}

// A stream stays where its first call went, so this is also how a new client's streams spread.
TEST_CASE("a new router's first burst spreads over all replicas") {
  std::vector<call_flow> flows{{.burst = 150, .work = 100us}};
  SUBCASE("while its links come up") {}
  SUBCASE("when only one replica has responded") {
    flows[0].begin = 100ms;
    flows.push_back({.burst = 1, .work = 100us});
  }
  virtual_cluster cluster(healthy_replicas(3));
  cluster.run(flows);
  check_even_shares(cluster, 3, 0s, 1s);
}

TEST_CASE("a link that does not come up delays only a new router's first calls, and only briefly") {
  virtual_cluster cluster(replicas_with({.connect_time = 1h}, 1, 3));
  cluster.run({{.burst = 10}, {.burst = 10, .begin = 10ms, .timeout = 20ms}, {.burst = 10, .begin = 60ms}});
  CHECK(cluster.error_rate() == 0);
  CHECK(cluster.calls().front().latency < 6ms);  // one connection setup
  for (const call_record& call : cluster.calls())
    CHECK(call.latency < (call.sent < 60ms ? options{}.connect_wait_timeout + 10ms : 1ms));
}

// --- Each cause of ejection is needed (decision 25) -----------------------------------------------------

TEST_CASE("ejection moves the keys of a faulty replica, which consistent hashing alone does not") {
  options with;
  with.policy = balancing::policy_kind::consistent_hash;
  options without = with;
  replica_fault fault;
  SUBCASE("consecutive failures") {
    fault = {.code = code::internal};
    without.balancing.outlier_detection.consecutive_failures = 1'000'000;
  }
  SUBCASE("success rate") {
    fault = {.code = code::internal, .share = .3};
    without.balancing.outlier_detection.success_rate_request_volume = 1'000'000;
  }
  SUBCASE("slowness") {
    fault = {.work_factor = 50};
    without.balancing.outlier_detection.slow_factor = 1e6;
  }
  const auto failed_or_slow = [&](const options& config) {
    virtual_cluster cluster(replicas_with(fault, 1, 5), 5, config);
    cluster.run(
        {{.rate = 50, .end = 120s, .work = 5ms, .idempotency = rpc::idempotency::none, .keys = 1000}});
    return cluster.share_of([](const call_record& call) { return call.failed || call.latency > 100ms; });
  };
  const double with_cause = failed_or_slow(with);
  const double without_cause = failed_or_slow(without);
  MESSAGE("failed or slower than 100 ms: ", 100 * with_cause, "% with, ", 100 * without_cause, "% without");
  CHECK(without_cause > 1.1 * with_cause);
}
