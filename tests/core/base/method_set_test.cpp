// Tests for the compact set of methods that a replica implements.
#include <doctest/doctest.h>

#include <troupe/detail/method_set.hpp>

using troupe::method_set;

TEST_CASE("consecutive method keys are stored as one range") {
  const auto methods = method_set::from_keys({20, 11, 10, 12, 14});
  CHECK(methods == method_set{{10, 13, 14, 15, 20, 21}});
  for (const unsigned key : {10u, 12u, 14u, 20u}) CHECK_FALSE(methods.lacks(key));
  for (const unsigned key : {9u, 13u, 15u, 21u}) CHECK(methods.lacks(key));
}

TEST_CASE("an empty method set lacks every method but an unspecified set lacks none") {
  CHECK(method_set::from_keys({10, 11, 11, 12}) == method_set::from_keys({10, 11, 12}));
  CHECK(method_set::from_keys({}).lacks(7));
  CHECK(method_set::from_keys({}).is_valid());
  CHECK_FALSE(method_set().lacks(7));
}
