// Tests for the `weighted_by_metrics` policy: weighted round robin with weights derived from each replica's
// speed, capacity and success rate.
#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("weighted_by_metrics derives each replica's weight from its speed, capacity and success rate") {
  SUBCASE("a faster replica gets proportionally more calls") {
    replica_set_fixture fixture(2, policy_kind::weighted_by_metrics);
    for (int i = 0; i < 20; ++i) {
      for (const replica_index replica : {0u, 1u}) {
        const auto load = make_load_report(1, 1, replica == 0 ? 10ms : 30ms);
        fixture.complete_call(replica, load.recent.service_time, outcome::success, &load);
      }
    }
    // Advance the clock. The measured speed difference between the replicas decays meanwhile, so the test
    // reads the expected ratio of picks from the load balancer's estimates.
    fixture.now += 3s;
    auto picks = fixture.count_picks(1000);
    const double slowdown =
        fixture.estimates().relative_service_time(1) / fixture.estimates().relative_service_time(0);
    CHECK(picks[0] > 500);
    CHECK(static_cast<double>(picks[0]) / picks[1] == doctest::Approx(slowdown).epsilon(.05));
  }
  SUBCASE("a replica with three times the capacity gets three times the calls") {
    replica_set_fixture fixture(2, policy_kind::weighted_by_metrics);
    const rpc::load_report one_worker = make_load_report(1, 1);
    const rpc::load_report three_workers = make_load_report(1, 3);
    for (int i = 0; i < 20; ++i) {
      fixture.complete_call(0, 1ms, outcome::success, &one_worker);
      fixture.complete_call(1, 1ms, outcome::success, &three_workers);
    }
    fixture.now += 5s;
    auto picks = fixture.count_picks(400);
    CHECK(picks[1] == doctest::Approx(300).epsilon(.02));
  }
  SUBCASE("a failing replica gets fewer calls") {
    replica_set_fixture fixture(2, policy_kind::weighted_by_metrics);
    fixture.warm_up();
    for (int i = 0; i < 4; ++i) fixture.complete_call(0, 1ms, outcome::failure);
    auto picks = fixture.count_picks(100);
    CHECK(picks[0] < 35);
    CHECK(picks[0] > 0);
  }
}
