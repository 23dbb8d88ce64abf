// Tests of the Unix domain sockets that replace TCP between nodes on the same machine.
#include "net/unix_socket.hpp"

#include <array>

#include <doctest/doctest.h>
#include <sys/socket.h>

using namespace troupe;
using namespace troupe::net;

TEST_CASE("a local Unix socket is found by the TCP address of its node") {
  const auto port = listen_tcp(*parse_endpoint("127.0.0.1:0"));
  REQUIRE(port);
  CHECK(!connect_unix(port->bound));  // So far there is only a TCP listener.
  const auto unix_listener = listen_unix(port->bound);
  REQUIRE(unix_listener);
  CHECK(!listen_unix(port->bound));  // The name is already in use.
  const auto client = connect_unix(port->bound);
  REQUIRE(client);
  socket_address peer_address;
  peer_address.size = sizeof peer_address.storage;
  const owned_fd accepted(::accept(unix_listener->get(), peer_address.get(), &peer_address.size));
  REQUIRE(accepted.get() >= 0);
  CHECK(to_endpoint(peer_address.storage).is_loopback());
  CHECK(is_unix_socket(accepted.get()));
  CHECK(!is_unix_socket(port->fd.get()));
  CHECK(::send(client->get(), "hi", 2, 0) == 2);
  std::array<char, 8> buffer{};
  CHECK(::recv(accepted.get(), buffer.data(), buffer.size(), 0) == 2);
  auto other_port = port->bound;
  other_port.port ^= 1;
  CHECK(!connect_unix(other_port));
}

TEST_CASE("a remote address uses TCP even if a local Unix socket has its name") {
  const auto remote_address = *parse_endpoint("192.0.2.1:7000");
  const auto squatter = listen_unix(remote_address);
  REQUIRE(squatter);
  CHECK(!connect_unix(remote_address));
}
