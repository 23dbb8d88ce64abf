// Tests Pricing on its own, in a test cluster with a fake City. `as_user` takes the place of the gateway.
#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "pricing.hpp"

namespace rides {

struct fake_city final : CityService {
  troupe::task<std::uint64_t> tariff(troupe::context&) override { co_return 100; }
};

TEST_CASE("rides: pricing") {
  troupe::testing::cluster cluster;
  INFO(cluster);
  cluster.host<fake_city>();
  const auto pricing = cluster.host<pricing_service>();
  auto ann = troupe::end_user("ann");

  SUBCASE("the fare is the tariff times the distance") {
    CHECK(pricing.quote("berlin", 5).as_user(ann).wait() == 500);
  }
  SUBCASE("members get a discount") {
    CHECK(pricing.quote("berlin", 5).as_user(ann.add_claim("roles", "member")).wait() == 450);
  }
  SUBCASE("the error for an unknown city lists the known ones") {
    const auto reply = pricing.quote("atlantis", 5).as_user(ann).result().wait();
    CHECK(reply.error().details.as<UnknownCity>() == UnknownCity{.known_cities = {"berlin", "paris"}});
  }
  SUBCASE("a call without a user is denied") {
    CHECK(pricing.quote("berlin", 5).result().wait().error().code == troupe::code::permission_denied);
  }
}

}  // namespace rides
