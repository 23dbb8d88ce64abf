// Tests the call chain: the space-separated list of services that a nested call has passed through, outermost
// first.
#include "base/rpc/call_chain.hpp"

#include <doctest/doctest.h>

using namespace troupe::rpc;

TEST_CASE("a call chain lists services in order and matches only whole names") {
  CHECK(chain_length("") == 0);
  CHECK(chain_length("shop.Front") == 1);
  CHECK(chain_length("shop.Front shop.Cart") == 2);
  CHECK(format_chain("shop.Front shop.Cart") == "shop.Front -> shop.Cart");
  CHECK(last_in_chain("") == "");
  CHECK(last_in_chain("shop.Front") == "shop.Front");
  CHECK(last_in_chain("shop.Front shop.Cart") == "shop.Cart");
  for (const auto* present : {"shop.Front", "shop.Cart", "b"})
    CHECK(is_in_chain(present, "shop.Front b shop.Cart"));
  for (const auto* absent : {"shop", "Cart", "shop.Cart2", "c", "b shop.Cart "})
    CHECK_FALSE(is_in_chain(absent, "shop.Front b shop.Cart"));
  CHECK_FALSE(is_in_chain("shop.Front", ""));
}
