#include <gtest/gtest.h>

#include <troupe/testing/simulate.hpp>

#include "shop/office.hpp"

TEST(risk, answers_after_a_kill) {
  troupe::testing::cluster in;
  in.has_failed = HasFailure;
  const auto risk = in.host<shop::risk_service>(2);
  in.kill(0);
  EXPECT_TRUE(risk.assess(1).timeout(std::chrono::seconds(10)).wait());
}

TEST(risk, answers_in_any_order) {
  const auto verdict = troupe::testing::simulate(3, [](troupe::testing::simulation& in) {
    in.check(in.host<shop::risk_service>(2).assess(1).wait(), "it answers");
  });
  EXPECT_TRUE(verdict) << verdict;
}
