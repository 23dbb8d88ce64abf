#include "net/connector.hpp"

#include <vector>

#include "core/net/loop_fixture.hpp"
#include "net/listener.hpp"

namespace troupe::net {

TEST_CASE("a dialed connection opens and a rejected one closes with the reason") {
  loop_fixture fixture;
  auto listening = listen_on(*parse_endpoint("127.0.0.1:0"));
  REQUIRE(listening);
  std::vector<owned_fd> accepted;
  listener acceptor(
      fixture.loop(), std::move(listening->tcp),
      [&](owned_fd fd, endpoint peer_address) {
        CHECK(peer_address.is_v4());
        accepted.push_back(std::move(fd));
      },
      [] {});
  fixture.on_loop([&] { acceptor.start(); });
  const auto dial = [&](connection_recorder& events) {
    auto conn = connector(fixture.loop(), {}).dial(listening->bound, events);
    REQUIRE(conn);
    CHECK((*conn)->peer() == listening->bound);
    fixture.on_loop([&] { (*conn)->start(); });
    return std::move(*conn);
  };
  connection_recorder first_events;
  auto first_conn = dial(first_events);
  REQUIRE(fixture.eventually([&] { return first_events.opened == 1 && accepted.size() == 1; }));
  CHECK(fixture.on_loop([&] { return send_bytes(*first_conn, 100, 1); }) == connection::send_result::queued);

  fixture.on_loop([&] {
    accepted.clear();
    acceptor.stop();
  });
  REQUIRE(fixture.eventually([&] { return first_events.closed; }));
  // A stopped listener keeps its socket until it is destroyed. Shut the socket down so that the kernel
  // rejects new connections.
  fixture.on_loop([&] { ::shutdown(acceptor.fd(), SHUT_RDWR); });
  connection_recorder second_events;
  auto second_conn = dial(second_events);
  REQUIRE(fixture.eventually([&] { return second_events.closed; }));
  CHECK(second_events.opened == 0);
  CHECK(second_events.close_reason == "Connection refused");
  fixture.on_loop([&] {
    fixture.loop().dispose(std::move(first_conn));
    fixture.loop().dispose(std::move(second_conn));
  });
  fixture.on_loop([] {});
}

}  // namespace troupe::net
