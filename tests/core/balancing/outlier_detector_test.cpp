// Tests for outlier detection in a `replica_set`, in virtual time: when a replica is ejected, and how it
// returns.
#include "balancing/outlier_detector.hpp"

#include <cmath>
#include <map>
#include <numeric>
#include <set>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("five consecutive failures eject a replica for about a second and then it gets one trial call") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  for (int i = 0; i < 4; ++i) fixture.complete_call(0, 1ms, outcome::failure);
  CHECK(fixture.explain_replica(0).ejected_until == time_point{});
  fixture.complete_call(0, 1ms, outcome::failure);
  const candidate ejected = fixture.explain_replica(0);
  CHECK(ejected.ejected_until >= fixture.now + 800ms);
  CHECK(ejected.ejected_until <= fixture.now + 1200ms);
  CHECK(ejected.exclusion_reason.find("consecutive failures") != std::string::npos);
  CHECK(fixture.term_value(0, score_term::ejected) == 1);
  fixture.now = ejected.ejected_until - 1ms;
  CHECK(fixture.count_picks(50)[0] == 0);
  fixture.now += 1ms;
  const picked_replica trial = fixture.begin_attempt();
  CHECK(trial.replica == 0);
  for (int i = 0; i < 20; ++i) CHECK(fixture.begin_attempt().replica != 0);

  SUBCASE("a successful trial call restores the replica") {
    fixture.now += 1ms;
    fixture.end_attempt(trial, fixture.now - 1ms);
    CHECK(fixture.term_value(0, score_term::ejected) == 0);
    CHECK(fixture.explain_replica(0).exclusion_reason.empty());
  }
  SUBCASE("each failed trial call doubles the ejection time up to about 30 seconds") {
    picked_replica next_trial = trial;
    duration ejection_time{0};
    for (int i = 0; i < 8; ++i) {
      fixture.end_attempt(next_trial, fixture.now, outcome::failure);
      const time_point until = fixture.explain_replica(0).ejected_until;
      ejection_time = until - fixture.now;
      if (i == 0) CHECK(ejection_time > 1500ms);
      fixture.now = until;
      next_trial = fixture.begin_attempt_at(0);
    }
    CHECK(ejection_time >= 24s);
    CHECK(ejection_time <= 36s);
  }
  SUBCASE("a cancelled trial call counts as a failure") {
    fixture.now += 500ms;
    fixture.end_attempt(trial, fixture.now - 500ms, outcome::cancelled);
    CHECK(fixture.explain_replica(0).ejected_until > fixture.now + 1s);
  }
}

TEST_CASE("the success of a call from before the ejection does not count as the trial call") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  const picked_replica old_attempt = fixture.begin_attempt_at(0);
  const time_point old_start = fixture.now;
  for (int i = 0; i < 5; ++i) fixture.complete_call(0, 1ms, outcome::failure);
  fixture.now = fixture.explain_replica(0).ejected_until;
  const picked_replica trial = fixture.begin_attempt();
  REQUIRE(trial.replica == 0);
  fixture.now += 1ms;
  fixture.end_attempt(old_attempt, old_start);
  CHECK(fixture.term_value(0, score_term::ejected) == 1);
  fixture.end_attempt(trial, fixture.now - 1ms);
  CHECK(fixture.term_value(0, score_term::ejected) == 0);
}

TEST_CASE("a success resets the count of consecutive failures") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  for (int i = 0; i < 3; ++i) {
    for (int k = 0; k < 4; ++k) fixture.complete_call(0, 1ms, outcome::failure);
    fixture.complete_call(0, 1ms);
  }
  CHECK(fixture.explain_replica(0).ejected_until == time_point{});
}

TEST_CASE("a low success rate ejects a replica only if its peers do much better") {
  replica_set_fixture fixture(4);
  for (int i = 0; i < 100; ++i)
    for (replica_index replica = 0; replica < 4; ++replica) {
      if (fixture.term_value(replica, score_term::ejected) == 1) continue;
      fixture.complete_call(replica, 1ms, replica == 0 && i % 2 == 0 ? outcome::failure : outcome::success);
    }
  CHECK(fixture.explain_replica(0).exclusion_reason.find("far below that of other replicas") !=
        std::string::npos);
  for (replica_index replica : {1u, 2u, 3u}) CHECK(fixture.explain_replica(replica).exclusion_reason.empty());

  replica_set_fixture all_failing(4);
  for (int i = 0; i < 100; ++i)
    for (replica_index replica = 0; replica < 4; ++replica)
      all_failing.complete_call(replica, 1ms, i % 2 == 0 ? outcome::failure : outcome::success);
  for (replica_index replica = 0; replica < 4; ++replica)
    CHECK(all_failing.explain_replica(replica).exclusion_reason.empty());
}

TEST_CASE("a replica is ejected as slow only if it is far slower than its peers") {
  replica_set_fixture fixture(3);
  fixture.warm_up(1ms);
  const auto is_ejected_as_slow = [&](replica_index replica) {
    return fixture.explain_replica(replica).exclusion_reason.find("slower") != std::string::npos;
  };
  SUBCASE("a single slow replica is ejected") {
    for (int i = 0; i < 5; ++i) {
      fixture.complete_call(1, 1ms);
      CHECK_FALSE(is_ejected_as_slow(0));
      fixture.complete_call(0, 300ms);
    }
    CHECK(is_ejected_as_slow(0));
  }
  SUBCASE("no replica is ejected if all are slow") {
    for (int i = 0; i < 20; ++i)
      for (const replica_index replica : {0u, 1u, 2u}) fixture.complete_call(replica, 300ms);
    for (const replica_index replica : {0u, 1u, 2u}) CHECK_FALSE(is_ejected_as_slow(replica));
  }
  SUBCASE("a delay of a few milliseconds on a busy machine does not eject a replica") {
    for (int i = 0; i < 20; ++i) {
      fixture.complete_call(1, 1ms);
      fixture.complete_call(0, 20ms);
    }
    CHECK_FALSE(is_ejected_as_slow(0));
  }
}

TEST_CASE("a replica that is exempt from load probes receives none") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  const auto count_probes = [&] {
    int probes = 0;
    for (int i = 0; i < 1000; ++i) {
      fixture.complete_call(1, 10ms);
      (void)fixture.pick();
      while (const auto target = fixture.replicas.next_probe_target(fixture.random, fixture.now))
        probes += *target == 0 ? 1 : 0;
    }
    return probes;
  };
  CHECK(count_probes() > 0);
  fixture.replicas.set_flag(0, health_flag::no_load_probes, true);
  CHECK(count_probes() == 0);
}

TEST_CASE("ejections are ignored if more than half of the replicas are ejected") {
  for (std::uint32_t count : {1u, 2u, 3u, 4u}) {
    CAPTURE(count);
    replica_set_fixture fixture(count);
    fixture.warm_up();
    for (std::uint32_t failing = 1; failing <= count; ++failing) {
      for (int i = 0; i < 5; ++i) fixture.complete_call(failing - 1, 1ms, outcome::failure);
      std::uint32_t ejected_count = 0;
      for (replica_index replica = 0; replica < count; ++replica)
        ejected_count += fixture.term_value(replica, score_term::ejected) > 0;
      CHECK(ejected_count == (2 * failing > count ? 0 : failing));
    }
  }
}

TEST_CASE("a failing replica cannot avoid its ejection by becoming ready again and again") {
  replica_set_fixture fixture(3);
  fixture.warm_up();
  for (int i = 0; i < 5; ++i) {
    fixture.complete_call(0, 0s, outcome::failure);
    for (const bool is_draining : {true, false})
      fixture.replicas.set_flag(0, health_flag::draining, is_draining);
  }
  CHECK(fixture.count_picks(200)[0] == 0);
}
