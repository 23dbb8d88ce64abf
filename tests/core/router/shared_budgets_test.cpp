// Tests of the retry budgets that the routers of a node share.
#include "router/shared_budgets.hpp"

#include <doctest/doctest.h>

TEST_CASE("the routers of a node earn and spend one retry budget for each service") {
  using namespace troupe;
  const time_point now{1h};
  const retry::budget_params params{.per_call = 0.5, .initial = 2, .max_balance = 100};
  const auto make_budget = router::make_shared_budgets();
  const auto first = make_budget("cart", params, now), second = make_budget("cart", params, now);
  CHECK(first->spend(now));
  CHECK(first->spend(now));
  CHECK_FALSE(second->spend(now));
  CHECK(make_budget("payment", params, now)->spend(now));

  for (int i = 0; i < 4; ++i) first->earn(now);
  CHECK(first->spend(now));
  CHECK(second->spend(now - 1ms));  // The clock readings of two threads can arrive out of order.
  CHECK_FALSE(first->spend(now));
}
