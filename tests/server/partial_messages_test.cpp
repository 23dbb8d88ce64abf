// Large messages that arrive on several links at once, over real sockets.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <doctest/doctest.h>
#include <sys/socket.h>

#include "server/ingress_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using namespace troupe::server::test;

/// Links that each send one sync message of 1 MiB, as far as the test lets them.
struct large_senders {
  static constexpr std::size_t message_bytes = 1u << 20;
  enum class peers : bool { one, many };

  large_senders(ingress_fixture& fixture, std::size_t count, peers who) : node(fixture), sent(count) {
    wire::append_frame(message, wire::sync_frame(bytes(message_bytes)));
    for (std::size_t i = 0; i < count; ++i)
      links.push_back(&node.join(sound_hello(who == peers::one ? 7 : 7 + i)));
  }

  /// Does what the server's timer does, and writes what the sockets take of the first `limit` bytes.
  void step(std::size_t limit) {
    node.desk.deliver_due(runtime::now());
    node.door->keep_waiting_links_alive(runtime::now());
    for (std::size_t i = 0; i < links.size(); ++i) {
      const auto size = std::min<std::size_t>(limit - sent[i], 32u << 10);
      const auto written =
          ::send(links[i]->connection->fd(), message.data() + sent[i], size, MSG_NOSIGNAL | MSG_DONTWAIT);
      if (written > 0) sent[i] += static_cast<std::size_t>(written);
    }
  }
  /// Sends all but the last byte, until all links but one wait. They get pongs without having sent a ping.
  bool stall() {
    return node.where.eventually([&] {
      step(message.size() - 1);
      const auto reports = node.told().first;
      const auto is_read = [&](const auto& link) {
        return link.received_bytes == hello_bytes + message.size() - 1;
      };
      const auto has_pong = [](const dialler* link) { return link->heard.received.size() > 1; };
      const auto read = std::count_if(reports.begin(), reports.end(), is_read);
      return read > 0 && read + std::count_if(links.begin(), links.end(), has_pong) >= std::ssize(links);
    });
  }
  bool finish(std::size_t expected) {
    return node.where.eventually([&] {
      step(message.size());
      return node.syncs.size() == expected;
    });
  }

  ingress_fixture& node;
  bytes message;
  std::vector<dialler*> links;
  std::vector<std::size_t> sent;
  std::size_t hello_bytes = wire::frame_bytes(control_frame_builder(sound_hello()));
};

}  // namespace

TEST_CASE("large messages that together exceed a limit all arrive, and small ones pass meanwhile") {
  server_options options;
  auto who = large_senders::peers::one;
  SUBCASE("the peer's limit") { options.max_peer_bytes = 8u << 20; }
  SUBCASE("the node's limit") {
    options.max_request_bytes = 1u << 20;
    who = large_senders::peers::many;
  }
  ingress_fixture it(options);
  large_senders senders(it, 12, who);
  REQUIRE(senders.stall());
  std::uint64_t received = 0;
  for (const auto& link : it.links()) received += link.received_bytes;
  CHECK(received < 4u << 20);
  it.sync_with(it.join());
  CHECK(senders.finish(12));
  CHECK(it.counted("connections_closed") == 0);
}

TEST_CASE("a stalled message is given up, and the links that waited for it are not") {
  server_options options;
  auto who = large_senders::peers::one;
  duration patience = 1s;
  SUBCASE("at the peer's limit, after the idle timeout") {
    options.max_peer_bytes = 8u << 20;
    patience += options.idle_timeout;
  }
  SUBCASE("at the node's limit, at the next check") {
    options.max_request_bytes = 1u << 20;
    who = large_senders::peers::many;
  }
  ingress_fixture it(options);
  large_senders senders(it, 12, who);
  REQUIRE(senders.stall());
  const auto now = runtime::now();
  it.close_overdue(now);
  CHECK(it.counted("connections_closed") == 0);
  it.close_overdue(now + patience);
  CHECK(it.counted("connections_closed") == 1);
  CHECK(senders.finish(11));
}
