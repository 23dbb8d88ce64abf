// Tests of the memory limits for large messages that arrive on several connections at once, over real
// sockets.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <doctest/doctest.h>
#include <sys/socket.h>

#include "core/server/ingress_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using namespace troupe::server::test;

/// Clients that each send one 1 MiB membership message. The test controls how many of its bytes they send.
struct large_senders {
  static constexpr std::size_t message_bytes = 1u << 20;
  enum class peers : bool { single, many };

  large_senders(ingress_fixture& fixture, std::size_t count, peers peer_count) : node(fixture), sent(count) {
    wire::append_frame(message, wire::encode(wire::sync_bytes{bytes(message_bytes)}));
    for (std::size_t i = 0; i < count; ++i)
      clients.push_back(&node.join(valid_hello(peer_count == peers::single ? 7 : 7 + i)));
  }

  /// Runs the server's periodic work, and then lets each client send up to 32 KiB more of its message. No
  /// client sends more than `limit` bytes in total.
  void step(std::size_t limit) {
    node.dispatcher.deliver_due(runtime::now());
    node.server_ingress->keep_paused_connections_alive(runtime::now());
    for (std::size_t i = 0; i < clients.size(); ++i) {
      const auto size = std::min<std::size_t>(limit - sent[i], 32u << 10);
      const auto written =
          ::send(clients[i]->connection->fd(), message.data() + sent[i], size, MSG_NOSIGNAL | MSG_DONTWAIT);
      if (written > 0) sent[i] += static_cast<std::size_t>(written);
    }
  }
  /// Sends all but the last byte of each message. Waits until the server has read all of those bytes on at
  /// least one connection and has paused reading on the others, and returns false on timeout. A paused
  /// connection is recognized by the keep-alive pongs that the server sends on it.
  bool stall() {
    return node.io.eventually([&] {
      step(message.size() - 1);
      const auto reports = node.collect_stats().first;
      const auto is_fully_read = [&](const auto& stats) {
        return stats.received_bytes == hello_bytes + message.size() - 1;
      };
      const auto has_pong = [](const test_client* client) { return client->events.received.size() > 1; };
      const auto fully_read = std::count_if(reports.begin(), reports.end(), is_fully_read);
      return fully_read > 0 &&
             fully_read + std::count_if(clients.begin(), clients.end(), has_pong) >= std::ssize(clients);
    });
  }
  bool finish(std::size_t expected) {
    return node.io.eventually([&] {
      step(message.size());
      return node.syncs.size() == expected;
    });
  }

  ingress_fixture& node;
  bytes message;
  std::vector<test_client*> clients;
  std::vector<std::size_t> sent;
  std::size_t hello_bytes = wire::test::serialize_control(valid_hello()).size();
};

}  // namespace

TEST_CASE("large messages that together exceed a limit all arrive and do not block small ones") {
  server::options options;
  std::size_t memory_bytes = 1u << 30;
  auto peer_count = large_senders::peers::single;
  SUBCASE("the per-peer limit is exceeded") { options.max_peer_bytes = 8u << 20; }
  SUBCASE("the per-node limit is exceeded") {
    memory_bytes = 3u << 20;
    options.max_peer_bytes = 224u << 20;
    peer_count = large_senders::peers::many;
  }
  ingress_fixture fixture(options, memory_bytes);
  large_senders senders(fixture, 12, peer_count);
  REQUIRE(senders.stall());
  std::uint64_t received = 0;
  for (const auto& stats : fixture.connections()) received += stats.received_bytes;
  CHECK(received < 4u << 20);
  fixture.ping_and_wait(fixture.join());
  CHECK(senders.finish(12));
  CHECK(fixture.counter("connections_closed") == 0);
}

TEST_CASE("a connection with a stalled message is closed but those that waited for it are not") {
  server::options options;
  std::size_t memory_bytes = 1u << 30;
  auto peer_count = large_senders::peers::single;
  duration timeout = 1s;
  SUBCASE("at the per-peer limit it is closed after the idle timeout") {
    options.max_peer_bytes = 8u << 20;
    timeout += options.idle_timeout;
  }
  SUBCASE("at the per-node limit it is closed at the next check") {
    memory_bytes = 3u << 20;
    options.max_peer_bytes = 224u << 20;
    peer_count = large_senders::peers::many;
  }
  ingress_fixture fixture(options, memory_bytes);
  large_senders senders(fixture, 12, peer_count);
  REQUIRE(senders.stall());
  const auto now = runtime::now();
  fixture.close_overdue(now);
  CHECK(fixture.counter("connections_closed") == 0);
  fixture.close_overdue(now + timeout);
  CHECK(fixture.counter("connections_closed") == 1);
  CHECK(senders.finish(11));
}
