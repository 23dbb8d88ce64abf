// Tests of `feature_set`, the set of optional protocol features that a node supports.
#include "wire/features.hpp"

#include <doctest/doctest.h>

using namespace troupe::wire;

TEST_CASE("the intersection of two feature sets contains the features that both support") {
  const feature_set supported{feature::test};
  CHECK((supported & supported) == supported);
  CHECK((supported & feature_set{}) == feature_set{});
  CHECK((feature_set{} & supported) == feature_set{});
  CHECK(feature_set{}.with(feature::test) == supported);
}

TEST_CASE("every feature has a name and is in the set of all features") {
  for (std::uint16_t number = 0; number < feature_count; ++number) {
    CHECK(feature_set::all().has(static_cast<feature>(number)));
  }
  CHECK(to_string(feature_set::all()) == "test");
  CHECK(to_string(feature_set{}) == "none");
}
