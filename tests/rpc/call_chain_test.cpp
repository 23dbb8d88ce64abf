// Who waits for a call, as its request names them.
#include "rpc/call_chain.hpp"

#include <doctest/doctest.h>

using namespace troupe::rpc;

TEST_CASE("a chain names whole services, and in their order") {
  CHECK(chain_length("") == 0);
  CHECK(chain_length("shop.Front") == 1);
  CHECK(chain_length("shop.Front shop.Cart") == 2);
  CHECK(chain_text("shop.Front shop.Cart") == "shop.Front -> shop.Cart");
  CHECK(last_in_chain("") == "");
  CHECK(last_in_chain("shop.Front") == "shop.Front");
  CHECK(last_in_chain("shop.Front shop.Cart") == "shop.Cart");
  for (const auto* there : {"shop.Front", "shop.Cart", "b"})
    CHECK(is_in_chain(there, "shop.Front b shop.Cart"));
  for (const auto* not_there : {"shop", "Cart", "shop.Cart2", "c", "b shop.Cart "})
    CHECK_FALSE(is_in_chain(not_there, "shop.Front b shop.Cart"));
  CHECK_FALSE(is_in_chain("shop.Front", ""));
}
