// Which methods a replica has.
#include <doctest/doctest.h>

#include <troupe/detail/base/method_set.hpp>

using troupe::method_set;

TEST_CASE("keys of methods that follow each other are one run") {
  const auto some = method_set::of({20, 11, 10, 12, 14});
  CHECK(some == method_set{{10, 13, 14, 15, 20, 21}});
  for (const unsigned key : {10u, 12u, 14u, 20u}) CHECK_FALSE(some.lacks(key));
  for (const unsigned key : {9u, 13u, 15u, 21u}) CHECK(some.lacks(key));
}

TEST_CASE("having no methods is not the same as not telling them") {
  CHECK(method_set::of({10, 11, 11, 12}) == method_set::of({10, 11, 12}));
  CHECK(method_set::of({}).lacks(7));
  CHECK(method_set::of({}).is_sensible());
  CHECK_FALSE(method_set().lacks(7));
}
