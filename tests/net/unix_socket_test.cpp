// The short way between nodes of one machine.
#include "net/unix_socket.hpp"

#include <array>

#include <doctest/doctest.h>
#include <sys/socket.h>

using namespace troupe;
using namespace troupe::net;

TEST_CASE("who listens on this machine is found by the address that others dial") {
  const auto port = listen_by_tcp(*parse_endpoint("127.0.0.1:0"));
  REQUIRE(port);
  CHECK(!connect_nearby(port->bound));  // by TCP alone
  const auto door = listen_nearby(port->bound);
  REQUIRE(door);
  CHECK(!listen_nearby(port->bound));  // somebody does
  const auto dialled = connect_nearby(port->bound);
  REQUIRE(dialled);
  socket_address from;
  from.size = sizeof from.storage;
  const owned_fd accepted(::accept(door->get(), from.get(), &from.size));
  REQUIRE(accepted.get() >= 0);
  CHECK(from_kernel(from.storage).is_loopback());
  CHECK(is_nearby(accepted.get()));
  CHECK(!is_nearby(port->fd.get()));
  CHECK(::send(dialled->get(), "hi", 2, 0) == 2);
  std::array<char, 8> got{};
  CHECK(::recv(accepted.get(), got.data(), got.size(), 0) == 2);
  auto other = port->bound;
  other.port ^= 1;
  CHECK(!connect_nearby(other));
}

TEST_CASE("an address of another machine takes TCP, whoever has its name here") {
  const auto elsewhere = *parse_endpoint("192.0.2.1:7000");
  const auto squatter = listen_nearby(elsewhere);
  REQUIRE(squatter);
  CHECK(!connect_nearby(elsewhere));
}
