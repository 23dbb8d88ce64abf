// Tests of which connection is evicted if too many have not completed the handshake.
#include <doctest/doctest.h>

#include "server/connection_registry.hpp"

using namespace troupe;
using troupe::server::pending_handshakes;

TEST_CASE("the oldest connection of the address with the most pending handshakes is evicted") {
  pending_handshakes pending(5);
  const auto flooder = *parse_endpoint("192.0.2.1:7000");
  const auto other_port = *parse_endpoint("192.0.2.1:7001");
  const auto normal_client = *parse_endpoint("198.51.100.1:7000");
  CHECK_FALSE(pending.add(1, normal_client));
  for (std::uint64_t id = 2; id <= 5; ++id) CHECK_FALSE(pending.add(id, id % 2 == 0 ? flooder : other_port));
  CHECK(pending.add(6, flooder) == 2);
  CHECK(pending.size() == 5);
  CHECK(pending.add(7, normal_client) == 3);
  pending.remove(3, other_port);
  pending.remove(3, other_port);  // Removing a connection twice is harmless.
  pending.remove(1, normal_client);
  CHECK(pending.size() == 4);
  CHECK_FALSE(pending.add(8, normal_client));
}

TEST_CASE("the oldest connection is evicted if every address has only one pending handshake") {
  pending_handshakes pending(2);
  CHECK_FALSE(pending.add(1, *parse_endpoint("192.0.2.3:7000")));
  CHECK_FALSE(pending.add(2, *parse_endpoint("192.0.2.2:7000")));
  CHECK(pending.add(3, *parse_endpoint("192.0.2.1:7000")) == 1);
}
