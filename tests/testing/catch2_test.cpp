#include <catch2/catch.hpp>

#include <troupe/testing/simulate.hpp>

#include "shop/office.hpp"

TEST_CASE("risk answers after a drain") {
  troupe::testing::cluster in;
  in.has_failed = [] { return !Catch::getResultCapture().lastAssertionPassed(); };
  const auto risk = in.host<shop::risk_service>(2);
  in.drain(0);
  CHECK(risk.assess(1).timeout(std::chrono::seconds(10)).wait());
}

TEST_CASE("risk answers in any order") {
  const auto verdict = troupe::testing::simulate(3, [](troupe::testing::simulation& in) {
    in.check(in.host<shop::risk_service>(2).assess(1).wait(), "it answers");
  });
  CHECK(verdict);
}
