// Tests for the statistics and scores of a `replica_set`, in virtual time.
#include <cmath>
#include <map>
#include <numeric>
#include <set>
#include <vector>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("invalid balancing options are rejected") {
  CHECK(options{}.validate());
  const auto is_rejected = [](auto change) {
    options settings;
    change(settings);
    return !settings.validate();
  };
  CHECK(is_rejected([](options& config) { config.weight.cost = -1; }));
  CHECK(is_rejected([](options& config) { config.weight.load = 100; }));
  CHECK(is_rejected([](options& config) { config.outlier_detection.consecutive_failures = 0; }));
  CHECK(is_rejected([](options& config) { config.outlier_detection.base_ejection_time = 0ms; }));
  CHECK(is_rejected([](options& config) { config.success_prior = 0; }));
  CHECK(is_rejected([](options& config) { config.score_tolerance = 1; }));
  CHECK(is_rejected([](options& config) { config.redirect_cost = -1ms; }));
  CHECK(is_rejected([](options& config) { config.hash_balance_factor = 1; }));
}

TEST_CASE("every score term is between 0 and 1 and the score is their weighted sum") {
  replica_set_fixture fixture(5);
  random_source random(3);
  for (int i = 0; i < 400; ++i) {
    const picked_replica picked = fixture.begin_attempt();
    const time_point started = fixture.now;
    fixture.now += duration{static_cast<std::int64_t>(random.uniform() * 30e6)};
    const auto call_outcome = static_cast<outcome>(random.below(6));
    const rpc::load_report load = make_load_report(random.below(100), random.below(8));
    if (random.below(5) != 0) fixture.end_attempt(picked, started, call_outcome, &load);
    for (const candidate& entry : fixture.replicas.explain(0, fixture.now)) {
      double sum = 0;
      REQUIRE(entry.terms.size() == built_in_term_count);
      for (const term& weighted_term : entry.terms) {
        REQUIRE(weighted_term.value >= 0);
        REQUIRE(weighted_term.value <= 1);
        REQUIRE(weighted_term.name != "?");
        sum += weighted_term.value * weighted_term.weight;
      }
      REQUIRE(entry.score == doctest::Approx(sum));
    }
  }
}

TEST_CASE("the explanation lists the best replica first and its shares sum to one") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  fixture.complete_call(1, 50ms);
  for (int i = 0; i < 50; ++i) fixture.complete_call(fixture.pick().replica, 1ms);
  const auto entries = fixture.replicas.explain(0, fixture.now);
  REQUIRE(entries.size() == 3);
  CHECK(entries[0].score <= entries[1].score);
  CHECK(entries[1].score <= entries[2].score);
  CHECK(entries[2].name == "r1");
  CHECK(entries[0].share + entries[1].share + entries[2].share == doctest::Approx(1));
  CHECK(entries[2].share < .2);
}

TEST_CASE("the slower of two replicas has the higher cost") {
  replica_set_fixture fixture(2);
  for (int i = 0; i < 20; ++i) {
    fixture.complete_call(0, 10ms);
    fixture.complete_call(1, 30ms);
  }
  CHECK(fixture.term_value(1, score_term::cost) > fixture.term_value(0, score_term::cost) + .1);
  CHECK(fixture.count_picks(100)[0] == 100);
}

TEST_CASE(
    "a pick sets the redirect threshold to the queue length at which another replica is clearly better") {
  const auto record_responses = [](replica_set_fixture& fixture, replica_index replica,
                                   std::uint32_t in_flight, duration service_time) {
    const rpc::load_report load = make_load_report(in_flight, 1, service_time);
    for (int i = 0; i < 10; ++i) fixture.complete_call(replica, service_time, outcome::success, &load);
  };
  const auto pick_between = [&](duration first_latency, duration second_latency) {
    replica_set_fixture fixture(2);
    for (int i = 0; i < 20; ++i)
      record_responses(fixture, 0, 1, first_latency), record_responses(fixture, 1, 1, second_latency);
    return fixture.pick();
  };

  SUBCASE("the threshold exceeds the expected load and rises with the lead of the picked replica") {
    const picked_replica among_equals = pick_between(20ms, 20ms);
    const picked_replica clear_winner = pick_between(20ms, 60ms);
    CHECK(clear_winner.replica == 0);
    CHECK(among_equals.redirect_threshold >= 1);
    CHECK(among_equals.redirect_threshold <= 3);
    CHECK(clear_winner.redirect_threshold > among_equals.redirect_threshold);
    CHECK(clear_winner.redirect_threshold <= 6);
  }
  SUBCASE("the threshold exceeds 100 if requests take only microseconds") {
    CHECK(pick_between(5us, 5us).redirect_threshold > 100);
  }
  SUBCASE("redirects are disabled if the pick has no second replica, no score comparison or no statistics") {
    replica_set_fixture single_replica(1);
    record_responses(single_replica, 0, 1, 20ms);
    CHECK(single_replica.pick().redirect_threshold == 0);
    replica_set_fixture round_robin(2, policy_kind::round_robin);
    for (replica_index i = 0; i < 2; ++i) record_responses(round_robin, i, 1, 20ms);
    CHECK(round_robin.pick().redirect_threshold == 0);
    CHECK(replica_set_fixture(2).pick().redirect_threshold == 0);
  }
  SUBCASE("a very high redirect_cost effectively disables redirects") {
    options settings;
    settings.redirect_cost = 24h;
    replica_set_fixture fixture(2, policy_kind::dynamic_score, settings);
    for (replica_index i = 0; i < 2; ++i) record_responses(fixture, i, 1, 20ms);
    CHECK(fixture.pick().redirect_threshold > 1'000'000);
  }
}

TEST_CASE("redirects and probes share one budget and neither starves the other") {
  replica_set_fixture fixture(3);
  const rpc::load_report normal_load = make_load_report(1, 1, 20ms);
  for (int i = 0; i < 10; ++i)
    for (replica_index replica = 0; replica < 3; ++replica)
      fixture.complete_call(replica, 20ms, outcome::success, &normal_load);
  int redirects = 0, probes = 0;
  constexpr int calls = 10'000;
  for (int i = 0; i < calls; ++i) {
    picked_replica picked = fixture.begin_attempt();
    while (const auto target = fixture.replicas.next_probe_target(fixture.random, fixture.now)) {
      ++probes;
      fixture.replicas.on_probe_response(*target, fixture.replicas.generation_of(*target), normal_load,
                                         fixture.now);
    }
    if (picked.redirect_threshold > 0) {  // Simulate a replica that is too busy and returns the request.
      ++redirects;
      const rpc::load_report full = make_load_report(picked.redirect_threshold + 1, 1, 20ms);
      fixture.end_attempt(picked, fixture.now, outcome::redirected, &full);
      picked = fixture.begin_attempt();
    }
    const time_point started = fixture.now;
    fixture.now += 20ms;
    fixture.end_attempt(picked, started, outcome::success, &normal_load);
  }
  CHECK(redirects + probes <= .505 * calls);
  CHECK(redirects > .2 * calls);
  CHECK(probes > .05 * calls);
}

TEST_CASE("a redirect updates the replica's load and does not count as a failure") {
  replica_set_fixture fixture(2);
  const rpc::load_report normal_load = make_load_report(1, 1, 20ms);
  for (int i = 0; i < 10; ++i)
    for (replica_index replica = 0; replica < 2; ++replica)
      fixture.complete_call(replica, 20ms, outcome::success, &normal_load);
  const double before = fixture.estimates().load(0);
  const rpc::load_report full = make_load_report(9, 1, 20ms);
  for (int i = 0; i < 10; ++i) fixture.complete_call(0, 1ms, outcome::redirected, &full);
  CHECK(fixture.estimates().load(0) > before + 7);
  CHECK(fixture.estimates().success_rate(0) == doctest::Approx(fixture.estimates().success_rate(1)));
  CHECK_FALSE(fixture.estimates().is_ejected(0));
  CHECK(fixture.count_picks(100)[1] == 100);
}

TEST_CASE("replicas share the traffic if their latency difference is far below the cost floor") {
  replica_set_fixture fixture(2);
  for (int i = 0; i < 20; ++i) {
    fixture.complete_call(0, 100us);
    fixture.complete_call(1, 115us);
  }
  auto picks = fixture.count_picks(1000);
  CHECK(picks[0] > 400);
  CHECK(picks[1] > 400);
}

TEST_CASE("the cost of a slow replica decays without responses so that the replica is tried again") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  fixture.complete_call(0, 100ms);
  CHECK(fixture.count_picks(100)[0] == 0);
  fixture.now += 30s;
  CHECK(fixture.count_picks(300)[0] > 50);
}

TEST_CASE("a replica that fails fast has a higher cost than one that succeeds slowly") {
  replica_set_fixture fixture(3);
  fixture.warm_up(10ms);
  for (int i = 0; i < 4; ++i) fixture.complete_call(0, 100us, outcome::failure);
  CHECK(fixture.replicas.explain(0, fixture.now).back().name == "r0");
  CHECK(fixture.count_picks(100)[0] == 0);
}

TEST_CASE("no replica is singled out if all fail equally") {
  replica_set_fixture fixture(4);
  fixture.warm_up();
  for (int i = 0; i < 60; ++i)
    fixture.complete_call(static_cast<replica_index>(i % 4), 1ms, outcome::failure);
  const auto entries = fixture.replicas.explain(0, fixture.now);
  CHECK(entries.back().score - entries.front().score < .1);
  for (const auto& [replica, count] : fixture.count_picks(400)) CHECK(count > 40);
}

TEST_CASE("failures of one method on a replica have little effect on its other methods") {
  replica_set_fixture fixture(2);
  fixture.warm_up();
  pick_args failing_method;
  failing_method.group = replica_set::group_of(7);
  for (int i = 0; i < 4; ++i) {
    const picked_replica picked = fixture.begin_attempt_at(0);
    attempt_result attempt;
    attempt.group = 7;
    attempt.started = fixture.now;
    attempt.outcome = outcome::failure;
    fixture.replicas.on_attempt_end(picked.replica, picked.generation, attempt, fixture.now);
    fixture.complete_call(0, 1ms);
    fixture.complete_call(1, 1ms);
  }
  CHECK(fixture.count_picks(200, failing_method)[0] == 0);
  CHECK(fixture.count_picks(200)[0] > 50);
}

TEST_CASE("methods with an index above 31 share the last method group") {
  CHECK(replica_set::group_of(0) == 0);
  CHECK(replica_set::group_of(31) == 31);
  CHECK(replica_set::group_of(32) == 31);
  CHECK(replica_set::group_of(~0u) == 31);
}

TEST_CASE("calls in flight from this router raise a replica's load and cost") {
  replica_set_fixture fixture(2);
  fixture.warm_up();
  std::map<replica_index, int> calls_per_replica;
  for (int i = 0; i < 20; ++i) ++calls_per_replica[fixture.begin_attempt().replica];
  CHECK(calls_per_replica[0] >= 9);
  CHECK(calls_per_replica[1] >= 9);
}

TEST_CASE("load reported from other routers steers calls away and decays toward the median") {
  replica_set_fixture fixture(3);
  const rpc::load_report idle = make_load_report(1);
  const rpc::load_report busy = make_load_report(9);
  for (int i = 0; i < 20; ++i)
    for (replica_index replica : {0u, 1u, 2u})
      fixture.complete_call(replica, 1ms, outcome::success, replica == 0 ? &busy : &idle);
  fixture.now += 3s;
  for (replica_index replica : {0u, 1u, 2u})
    fixture.complete_call(replica, 1ms, outcome::success, replica == 0 ? &busy : &idle);
  CHECK(fixture.replicas.explain(0, fixture.now).back().name == "r0");
  CHECK(fixture.count_picks(100)[0] == 0);
  fixture.now += 2s;
  CHECK(fixture.count_picks(300)[0] > 50);
}

TEST_CASE(
    "a replica gains nothing by understating its service time because the rest counts as network latency") {
  replica_set_fixture fixture(2);
  const rpc::load_report honest = make_load_report(1, 1, 10ms);
  const rpc::load_report understated = make_load_report(1, 1, 1us);
  for (int i = 0; i < 40; ++i) {
    fixture.complete_call(0, 10ms, outcome::success, &honest);
    fixture.complete_call(1, 30ms, outcome::success, &understated);
  }
  CHECK(fixture.term_value(1, score_term::cost) > fixture.term_value(0, score_term::cost));
}

TEST_CASE("a replica with more workers is preferred at the same queue length") {
  replica_set_fixture fixture(2);
  const rpc::load_report one_worker = make_load_report(5, 1);
  const rpc::load_report eight_workers = make_load_report(5, 8);
  for (int i = 0; i < 20; ++i) {
    fixture.complete_call(0, 1ms, outcome::success, &one_worker);
    fixture.complete_call(1, 1ms, outcome::success, &eight_workers);
  }
  fixture.now += 5ms;
  CHECK(fixture.count_picks(100)[1] == 100);
}

TEST_CASE("an overload response temporarily lowers a replica's capacity and does not count as a failure") {
  replica_set_fixture fixture(2);
  fixture.warm_up();
  const double before = fixture.term_value(0, score_term::load);
  for (int i = 0; i < 20; ++i) fixture.complete_call(0, 0s, outcome::overloaded);
  CHECK(fixture.term_value(0, score_term::load) > before + .3);
  CHECK(fixture.explain_replica(0).ejected_until == time_point{});
  CHECK(fixture.count_picks(50)[0] == 0);
  fixture.now += 20s;
  CHECK(fixture.term_value(0, score_term::load) == doctest::Approx(before).epsilon(.05));
}

TEST_CASE("a request that expires before it starts does not worsen the replica's score") {
  replica_set_fixture fixture(2);
  fixture.warm_up();
  const double before = fixture.explain_replica(0).score;
  for (int i = 0; i < 20; ++i) fixture.complete_call(0, 1ms, outcome::expired);
  CHECK(fixture.explain_replica(0).score == doctest::Approx(before).epsilon(.05));
}

TEST_CASE("a cancelled attempt raises the replica's cost by its elapsed time") {
  replica_set_fixture fixture(2);
  fixture.warm_up();
  const double before = fixture.term_value(0, score_term::cost);
  const picked_replica stuck = fixture.begin_attempt_at(0);
  const time_point started = fixture.now;
  fixture.now += 500ms;
  fixture.end_attempt(stuck, started, outcome::cancelled);
  CHECK(fixture.term_value(0, score_term::cost) > before + .2);
  CHECK(fixture.count_picks(50)[0] == 0);
  fixture.complete_call(1, 1ms);
  CHECK(fixture.explain_replica(0).in_flight == 0);
}

TEST_CASE("overdue calls raise the replica's cost while they are still in flight") {
  replica_set_fixture fixture(2);
  fixture.warm_up();
  const picked_replica stuck = fixture.begin_attempt_at(0);
  fixture.now += 1ms;
  const double initial_cost = fixture.term_value(0, score_term::cost);
  fixture.now += 100ms;
  CHECK(fixture.term_value(0, score_term::cost) > initial_cost + .2);
  fixture.end_attempt(stuck, fixture.now - 101ms);
}

TEST_CASE("a new replica gets the next call, and then a quarter of another replica's load") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  const replica_index new_replica = fixture.add_replica();
  CHECK(fixture.begin_attempt().replica == new_replica);
  for (int i = 1; i < 26; ++i) (void)fixture.begin_attempt();
  CHECK(fixture.replicas.local_in_flight(new_replica) >= 2);
  CHECK(fixture.replicas.local_in_flight(new_replica) <= 3);
}

TEST_CASE("a new router does not assume that only the first replica to report has many workers") {
  replica_set_fixture fixture(3);
  const rpc::load_report load = make_load_report(1, 16, 10ms);
  fixture.complete_call(0, 10ms, outcome::success, &load);
  for (int i = 0; i < 90; ++i) (void)fixture.begin_attempt();
  for (replica_index i = 0; i < 3; ++i) CHECK(fixture.replicas.local_in_flight(i) >= 20);
}

TEST_CASE("timeouts on an unresponsive connection are forgotten once it responds again") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  const picked_replica lost = fixture.begin_attempt_at(0);
  fixture.replicas.set_flag(0, health_flag::unresponsive, true);
  fixture.now += 2s;
  fixture.end_attempt(lost, fixture.now - 2s, outcome::failure);
  CHECK(fixture.estimates().success_rate(0) < .7);
  fixture.replicas.set_flag(0, health_flag::unresponsive, false);
  CHECK(fixture.estimates().success_rate(0) > .95);
}

TEST_CASE("a replica that rejected calls while it was not ready gets its share as soon as it is ready") {
  for (const int rejections : {1, 4}) {
    CAPTURE(rejections);
    replica_set_fixture fixture(2);
    fixture.warm_up();
    for (int i = 0; i < rejections; ++i) fixture.complete_call(0, 0s, outcome::failure);
    fixture.replicas.set_flag(0, health_flag::draining, false);  // An unchanged flag is no recovery.
    CHECK(fixture.count_picks(200)[0] == 0);
    fixture.replicas.set_flag(0, health_flag::draining, true);
    fixture.now += 1s;
    fixture.replicas.set_flag(0, health_flag::draining, false);
    CHECK(fixture.count_picks(200)[0] > 70);
  }
}

TEST_CASE("a closer replica is preferred until it is busier than the others") {
  replica_set_fixture fixture(1);
  const replica_index remote = fixture.add_replica(100, distance::remote);
  const replica_index local = fixture.add_replica(100, distance::this_node);
  fixture.warm_up();
  CHECK(fixture.count_picks(50)[local] == 50);
  for (int i = 0; i < 12; ++i) fixture.begin_attempt();
  CHECK(fixture.explain_replica(0).in_flight > 0);
  CHECK(fixture.explain_replica(remote).in_flight < fixture.explain_replica(local).in_flight);
}

TEST_CASE("a suspected replica ranks below a healthy one and above an unresponsive one") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  fixture.replicas.set_flag(0, health_flag::suspected, true);
  fixture.replicas.set_flag(1, health_flag::unresponsive, true);
  CHECK(fixture.count_picks(50)[2] == 50);
  fixture.replicas.set_flag(2, health_flag::unreachable, true);
  CHECK(fixture.count_picks(50)[0] == 50);
  fixture.replicas.set_flag(0, health_flag::unreachable, true);
  CHECK(fixture.count_picks(50)[1] == 50);
  fixture.replicas.set_flag(1, health_flag::unreachable, true);
  CHECK_FALSE(fixture.replicas.pick(*fixture.pick_policy, {}, fixture.random, fixture.now));
}

TEST_CASE("replicas that a call has already tried are picked last or not at all") {
  replica_set_fixture fixture(2);
  fixture.warm_up();
  const replica_index tried[] = {0, 1};
  pick_args args;
  args.tried = {tried, 1};
  CHECK(fixture.count_picks(50, args)[1] == 50);
  args.tried = {tried, 2};
  CHECK(fixture.replicas.pick(*fixture.pick_policy, args, fixture.random, fixture.now));
  args.reuse_tried = pick_args::reuse_policy::no;
  CHECK_FALSE(fixture.replicas.pick(*fixture.pick_policy, args, fixture.random, fixture.now));
}

TEST_CASE("an attempt that outlives its replica does not affect the next replica at the same index") {
  replica_set_fixture fixture(2);
  const picked_replica old_attempt = fixture.begin_attempt_at(0);
  fixture.replicas.remove(0);
  CHECK(fixture.count_picks(20)[1] == 20);
  CHECK(fixture.add_replica() == 0);
  fixture.begin_attempt_at(0);
  fixture.end_attempt(old_attempt, fixture.now - 1s);
  CHECK(fixture.explain_replica(0).in_flight == 1);
}

TEST_CASE("a new replica whose first call fails immediately is no longer preferred as untried") {
  for (const auto call_outcome : {outcome::failure, outcome::overloaded}) {
    CAPTURE(call_outcome == outcome::failure);
    replica_set_fixture fixture(0);
    const replica_index healthy = fixture.add_replica();
    for (int i = 0; i < 3; ++i) fixture.add_replica();
    std::map<replica_index, int> calls_per_replica;
    for (int i = 0; i < 200; ++i) {
      const picked_replica picked = fixture.begin_attempt();
      ++calls_per_replica[picked.replica];
      const time_point started = fixture.now;
      const bool is_healthy = picked.replica == healthy;
      fixture.now += is_healthy ? 5ms : 1ms;
      const rpc::load_report load = make_load_report(is_healthy ? 1 : 100, 1, 5ms);
      fixture.end_attempt(picked, started, is_healthy ? outcome::success : call_outcome,
                          is_healthy || call_outcome == outcome::overloaded ? &load : nullptr);
    }
    CHECK(calls_per_replica[healthy] > 185);
  }
}

namespace {

/// Runs 2,000 sequential calls, and returns the number of calls per replica. A call takes 100 us on
/// `fast_replica` and 5 ms elsewhere. `outcome_at(replica)` returns the outcome of a call to that replica.
template <class Outcome>
std::map<replica_index, int> simulate_outcomes(replica_set_fixture& fixture, Outcome&& outcome_at,
                                               replica_index fast_replica = ~0u) {
  std::map<replica_index, int> calls_per_replica;
  for (int i = 0; i < 2000; ++i) {
    const picked_replica picked = fixture.begin_attempt();
    ++calls_per_replica[picked.replica];
    const time_point started = fixture.now;
    const duration latency = picked.replica == fast_replica ? 100us : 5ms;
    fixture.now += latency;
    const rpc::load_report load = make_load_report(1, 1, latency);
    fixture.end_attempt(picked, started, outcome_at(picked.replica), &load);
  }
  return calls_per_replica;
}

}  // namespace

TEST_CASE("a replica that immediately returns an error for every call gets few calls") {
  replica_set_fixture fixture(5);
  fixture.warm_up(5ms);
  auto calls_per_replica = simulate_outcomes(
      fixture, [](replica_index i) { return i == 2 ? outcome::error : outcome::success; }, 2);
  CHECK(calls_per_replica[2] < 20);
}

TEST_CASE("errors that all replicas return exclude no replica") {
  replica_set_fixture fixture(5);
  fixture.warm_up(5ms);
  const auto calls_per_replica = simulate_outcomes(fixture, [&](replica_index) {
    return fixture.random.below(3) == 0 ? outcome::error : outcome::success;
  });
  for (const auto& [replica, count] : calls_per_replica) CHECK(count > 200);
}

TEST_CASE("estimating pick probabilities starts no attempts") {
  replica_set_fixture fixture(3, policy_kind::consistent_hash);
  const auto probabilities_for = [&](const pick_args& args) {
    return fixture.replicas.pick_probabilities(*fixture.pick_policy, args, fixture.random, fixture.now);
  };
  CHECK(probabilities_for({.key = 42})[fixture.pick({.key = 42}).replica] == 1);
  for (const double probability : probabilities_for({}))
    CHECK(probability == doctest::Approx(1. / 3).epsilon(.5));
  for (replica_index i = 0; i < 3; ++i) {
    CHECK(fixture.replicas.local_in_flight(i) == 0);
    fixture.replicas.set_flag(i, health_flag::unreachable, true);
  }
  CHECK(probabilities_for({}) == std::vector<double>(3));
}
