// Tests for glob matching of names.
#include "base/glob.hpp"

#include <doctest/doctest.h>

namespace troupe {

TEST_CASE("a star matches any sequence of characters and other characters match literally") {
  CHECK(glob_matches("cart-1", "cart-1"));
  CHECK_FALSE(glob_matches("cart-1", "cart-11"));
  CHECK_FALSE(glob_matches("cart-11", "cart-1"));
  CHECK(glob_matches("cart-*", "cart-"));
  CHECK(glob_matches("cart-*", "cart-17"));
  CHECK(glob_matches("*", ""));
  CHECK(glob_matches("*.charge", "shop.Payment.charge"));
  CHECK(glob_matches("shop.*.c*e", "shop.Payment.charge"));
  CHECK(glob_matches("a*ab", "aaab"));
  CHECK_FALSE(glob_matches("a*ab", "aba"));
  CHECK_FALSE(glob_matches("shop.*.x*", "shop.Payment.charge"));
  CHECK_FALSE(glob_matches("", "a"));
}

}  // namespace troupe
