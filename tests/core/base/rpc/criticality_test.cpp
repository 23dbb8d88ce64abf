// Tests the conversion of a criticality from its wire value and to a string.
#include <doctest/doctest.h>

#include <troupe/method_traits.hpp>

using namespace troupe::rpc;

TEST_CASE("an unknown criticality on the wire is treated as normal") {
  CHECK(criticality_from_wire(2) == criticality::critical);
  CHECK(criticality_from_wire(3) == criticality::normal);
  CHECK(criticality_from_wire(255) == criticality::normal);
  CHECK(to_string(criticality::sheddable) == "sheddable");
  CHECK(to_string(static_cast<criticality>(9)) == "?");
}
