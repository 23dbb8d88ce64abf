#include "base/name_validation.hpp"

#include <string>

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("a name is what can be a file, an argument and a line of a log") {
  for (const auto* good : {"shop", "shop.Cart", "cart-1", "_a", "7", "a..b"}) CHECK(is_name(good, 64));
  for (const auto* bad : {"", ".", "..", ".hidden", "-x", "a/b", "a b", "a\nb", "\x1b[2J", "Ren\u00e9"})
    CHECK_FALSE(is_name(bad, 64));
  CHECK(is_name(std::string(64, 'a'), 64));
  CHECK_FALSE(is_name(std::string(65, 'a'), 64));
}

TEST_CASE("a zone is none, or names from the larger to the smaller") {
  CHECK(is_zone(""));
  CHECK(is_zone("eu/west-1/a"));
  CHECK_FALSE(is_zone("eu west"));
}
