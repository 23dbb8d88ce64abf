// Patterns of names.
#include "base/glob.hpp"

#include <doctest/doctest.h>

namespace troupe {

TEST_CASE("a star stands for any run of characters, and nothing else for anything but itself") {
  CHECK(matches("cart-1", "cart-1"));
  CHECK_FALSE(matches("cart-1", "cart-11"));
  CHECK_FALSE(matches("cart-11", "cart-1"));
  CHECK(matches("cart-*", "cart-"));
  CHECK(matches("cart-*", "cart-17"));
  CHECK(matches("*", ""));
  CHECK(matches("*.charge", "shop.Payment.charge"));
  CHECK(matches("shop.*.c*e", "shop.Payment.charge"));
  CHECK(matches("a*ab", "aaab"));
  CHECK_FALSE(matches("a*ab", "aba"));
  CHECK_FALSE(matches("shop.*.x*", "shop.Payment.charge"));
  CHECK_FALSE(matches("", "a"));
}

}  // namespace troupe
