// Who gives way where too many strangers are connected.
#include "server/pending_handshakes.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using troupe::server::pending_handshakes;

TEST_CASE("whoever fills the place gives way, the oldest first, and the others stay") {
  pending_handshakes all(5);
  const auto crowd = *parse_endpoint("192.0.2.1:7000");
  const auto other_port = *parse_endpoint("192.0.2.1:7001");
  const auto guest = *parse_endpoint("198.51.100.1:7000");
  CHECK_FALSE(all.add(1, guest));
  for (std::uint64_t link = 2; link <= 5; ++link)
    CHECK_FALSE(all.add(link, link % 2 == 0 ? crowd : other_port));
  CHECK(all.add(6, crowd) == 2);
  all.remove(2, crowd);
  CHECK(all.size() == 5);
  CHECK(all.add(7, guest) == 3);
  all.remove(3, other_port);
  all.remove(3, other_port);  // twice is once
  all.remove(1, guest);
  CHECK(all.size() == 4);
  CHECK_FALSE(all.add(8, guest));
}

TEST_CASE("where everybody has one link it is the oldest that gives way, not the newcomer") {
  pending_handshakes all(2);
  CHECK_FALSE(all.add(1, *parse_endpoint("192.0.2.3:7000")));
  CHECK_FALSE(all.add(2, *parse_endpoint("192.0.2.2:7000")));
  CHECK(all.add(3, *parse_endpoint("192.0.2.1:7000")) == 1);
}
