// Which services a node looks at again after a change of membership.
#include "node/admin/replica_table.hpp"

#include <set>
#include <string>

#include <doctest/doctest.h>

TEST_CASE("a change of a member is reported only for the services that it affects") {
  using names = std::set<std::string>;
  troupe::replica_table table;
  troupe::membership::member host;
  auto& services = host.registration.services;
  services = {{.name = "shop.Cart"}, {.name = "shop.Till"}};
  CHECK(table.update({host}) == names{"shop.Cart", "shop.Till"});
  CHECK(table.update({host}).empty());

  services.push_back({.name = "shop.Stock"});
  CHECK(table.update({host}) == names{"shop.Stock"});
  services.front().schema_digest = 7;
  CHECK(table.update({host}) == names{"shop.Cart"});
  services.pop_back();
  CHECK(table.update({host}) == names{"shop.Stock"});

  host.state = troupe::member_state::suspect;
  CHECK(table.update({host}) == names{"shop.Cart", "shop.Till"});
  host.state = troupe::member_state::dead;
  CHECK(table.update({host}) == names{"shop.Cart", "shop.Till"});
  CHECK(table.service_names().empty());
}
