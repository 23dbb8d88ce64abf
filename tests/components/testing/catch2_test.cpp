// Checks that the testing library works with Catch2.
#include <catch2/catch.hpp>

#include <troupe/testing/simulation.hpp>

#include "shop/office.hpp"

TEST_CASE("the risk service responds after a replica is drained") {
  troupe::testing::cluster cluster;
  cluster.has_failed = [] { return !Catch::getResultCapture().lastAssertionPassed(); };
  const auto risk = cluster.host<shop::risk_service>(2);
  cluster.drain(0);
  CHECK(risk.assess(1).timeout(std::chrono::seconds(10)).result().wait().succeeded());
}

TEST_CASE("the risk service responds under every simulated schedule") {
  const auto result = troupe::testing::simulate(3, [](troupe::testing::simulation& sim) {
    sim.check(sim.host<shop::risk_service>(2).assess(1).result().wait().succeeded(), "the call succeeds");
  });
  CHECK(result);
}
