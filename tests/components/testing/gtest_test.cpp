// Checks that the testing library works with GoogleTest.
#include <gtest/gtest.h>

#include <troupe/testing/simulation.hpp>

#include "shop/office.hpp"

TEST(risk, responds_after_a_replica_is_killed) {
  troupe::testing::cluster cluster;
  cluster.has_failed = HasFailure;
  const auto risk = cluster.host<shop::risk_service>(2);
  cluster.kill(0);
  EXPECT_TRUE(risk.assess(1).timeout(std::chrono::seconds(10)).result().wait().succeeded());
}

TEST(risk, responds_under_every_simulated_schedule) {
  const auto result = troupe::testing::simulate(3, [](troupe::testing::simulation& sim) {
    sim.check(sim.host<shop::risk_service>(2).assess(1).result().wait().succeeded(), "the call succeeds");
  });
  EXPECT_TRUE(result) << result;
}
