// Tests of the problems that the dashboard reports if a rollout has stopped at a new replica.
#include <doctest/doctest.h>

#include "fake_cluster.hpp"

namespace troupe::dashboard::test {

TEST_CASE_FIXTURE(cart_cluster, "a replica that is refused or keeps starting is a problem with its reason") {
  auto& readiness = nodes["cart-1"].member.registration.services.back().readiness;
  hosted("cart-1").unready_reason = "the field cents has another type";
  SUBCASE("refused") {
    readiness = ready_state::refused;
    run(2s);
    REQUIRE(problem_titles() == strings{"shop.Cart on cart-1 is refused"});
  }
  SUBCASE("starting") {
    readiness = ready_state::starting;
    run(20s);
    CHECK(problem_titles().empty());
    run(20s);
    REQUIRE(problem_titles() == strings{"shop.Cart on cart-1 is still starting"});
  }
  CHECK(problems.active()[0].detail.ends_with("The reason is: the field cents has another type."));
  readiness = ready_state::ready;
  run(2s);
  CHECK(problem_titles().empty());
}

}  // namespace troupe::dashboard::test
