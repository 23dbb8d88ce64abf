#include "base/name_validation.hpp"

#include <string>

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("a valid name is safe to use in file names and command lines and logs") {
  for (const auto* valid_name : {"shop", "shop.Cart", "cart-1", "_a", "7", "a..b"})
    CHECK(is_valid_name(valid_name, 64));
  for (const auto* invalid_name :
       {"", ".", "..", ".hidden", "-x", "a/b", "a b", "a\nb", "\x1b[2J", "Ren\u00e9"})
    CHECK_FALSE(is_valid_name(invalid_name, 64));
  CHECK(is_valid_name(std::string(64, 'a'), 64));
  CHECK_FALSE(is_valid_name(std::string(65, 'a'), 64));
}

TEST_CASE("a valid zone is empty or a path of names separated by slashes") {
  CHECK(is_valid_zone(""));
  CHECK(is_valid_zone("eu/west-1/a"));
  CHECK_FALSE(is_valid_zone("eu west"));
}
