// Tests for `peer_connections`, which manages a node's outbound connections. The pool connects to a scripted
// replica over a real socket, and each test controls the time that the pool sees.
#include "router/peer_connections.hpp"

#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <sys/socket.h>

#include "core/net/loop_fixture.hpp"
#include "core/runtime/node_context_fixture.hpp"
#include "core/wire/chunk_helpers.hpp"
#include "net/listener.hpp"
#include "runtime/clock.hpp"
#include "wire/call.hpp"
#include "wire/chunks.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace troupe::router {

using router::node_status;

/// Stands in for the router and records the pool's callbacks.
struct fake_router : peer_connections::listener {
  void on_node_change(const router::node_view& view, time_point) override { views.push_back(view); }
  void on_connection_up(node_id node, time_point) override { connected.push_back(node); }
  void on_connection_down(node_id, const std::string& reason, time_point) override {
    close_reasons.push_back(reason);
  }
  void on_congestion(node_id, net::connection::owner::congestion, time_point) override {}
  void on_activity(node_id, time_point) override {}
  result<void> on_response(node_id, wire::message_ptr reply, time_point) override {
    responses.push_back(wire::read_reply(*reply).value().attempt.value);
    return {};
  }
  result<void> on_stream_message(node_id, wire::message_ptr) override { return {}; }
  bool on_partial_message(node_id, attempt_id, std::size_t, time_point) override { return true; }
  void on_load_response(node_id, const wire::load_response& response, time_point) override {
    loads.emplace_back(response.load.metrics);
  }
  void on_keepalive_ping(node_id, time_point) override {}
  void on_pong(node_id, time_point) override {}
  void on_unresponsive(node_id node, time_point) override { unresponsive.push_back(node); }
  std::size_t count_equal_peers(node_id) const override { return 1; }
  std::vector<attempt_id> attempts_on(node_id) const override { return {}; }
  bool is_in_flight(attempt_id, node_id) const override { return attempts_are_in_flight; }
  void on_connection_replaced(node_id, const std::set<attempt_id>&, duration, time_point) override {}
  void on_attempts_stranded(node_id, const std::set<attempt_id>&, time_point) override {}
  void on_attempts_lost(node_id, const std::set<attempt_id>&, const std::string&, time_point) override {}
  void on_batch_end() override {}

  std::vector<router::node_view> views;
  std::vector<node_id> connected;
  std::vector<std::string> close_reasons;
  std::vector<std::uint64_t> responses;
  std::vector<std::string> loads;
  std::vector<node_id> unresponsive;
  bool attempts_are_in_flight = false;
};

constexpr node_id replica{7};

/// A connection pool and a fake replica. The replica listens on a loopback port, and completes the handshake
/// by responding to the pool's hello frame with `welcome`.
class pool_fixture {
 public:
  pool_fixture() {
    auto sockets = net::listen_on(*parse_endpoint("127.0.0.1:0"));
    REQUIRE(sockets);
    address = sockets->bound;
    event_loop.on_loop([&] {
      listener = std::make_unique<net::listener>(
          event_loop.loop(), std::move(sockets->tcp),
          [this](net::owned_fd fd, endpoint peer_address) {
            if (accepted) earlier.push_back(std::move(accepted));
            accepted =
                context.connector_for(event_loop.loop()).adopt(std::move(fd), peer_address, replica_side);
            accepted->start();
          },
          [] {});
      listener->start();
    });
    replica_side.on_frame = [this](net::connection& connection) {
      if (replica_side.received.size() > 1 &&
          !(welcomes_replacement && &connection == accepted.get() && !earlier.empty() &&
            !std::exchange(has_welcomed_replacement, true)))
        return;
      const auto opened = wire::open(replica_side.received.front(), wire::frame_limits{});
      hello = *wire::read_hello(**opened);
      if (sends_welcome) connection.send(wire::handshake_frame(welcome), net::connection::when_full::append);
    };
  }
  ~pool_fixture() {
    event_loop.on_loop([&] {
      pool.close_all("the test is over");
      listener->stop();
      if (accepted) earlier.push_back(std::move(accepted));
      for (auto& connection : earlier) {
        connection->close("the test is over");
        event_loop.loop().dispose(std::move(connection));
      }
      event_loop.loop().dispose(std::move(listener));
    });
    event_loop.on_loop([] {});
  }

  void announce_replica(node_status status = node_status::serving) {
    event_loop.on_loop([&] {
      pool.update_node(
          {.view = {.self = {replica, {1}}, .name = "pay-2", .status = status}, .address = address}, now);
    });
  }
  void dial() {
    event_loop.on_loop([&] { pool.dial(replica, now); });
  }
  void connect() {
    announce_replica();
    dial();
    REQUIRE(event_loop.eventually([&] { return !events.connected.empty(); }));
  }
  void send_from_replica(const wire::outgoing_message& message) {
    event_loop.on_loop([&] { accepted->send(message, net::connection::when_full::append); });
  }
  /// Sends raw bytes from the replica, and waits until the pool has read them or closed the connection.
  void send_bytes(std::span<const std::byte> bytes) {
    const auto before = event_loop.on_loop([&] { return pool.find(replica)->connection->received_bytes(); });
    const auto target = before + bytes.size();
    REQUIRE(event_loop.eventually([&] {
      const auto link = pool.find(replica);
      if (!link) return true;
      const auto sent = ::send(accepted->fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent > 0) bytes = bytes.subspan(static_cast<std::size_t>(sent));
      return link->connection->received_bytes() >= target;
    }));
  }
  bool is_open() {
    return event_loop.on_loop([&] { return pool.find(replica).has_value(); });
  }
  void check_at(time_point time) {
    event_loop.on_loop([&] { pool.check(time); });
  }
  std::string wait_for_close_reason() {
    REQUIRE(event_loop.eventually([&] { return !events.close_reasons.empty(); }));
    return events.close_reasons.back();
  }

  net::loop_fixture event_loop;
  runtime::node_context context = troupe::test::make_node_context(event_loop.engine(), "shop-1");
  endpoint address;
  std::unique_ptr<net::listener> listener;
  net::connection_recorder replica_side;
  std::unique_ptr<net::connection> accepted;
  std::vector<std::unique_ptr<net::connection>> earlier;  // the connections before `accepted`
  bool welcomes_replacement = false, has_welcomed_replacement = false;
  wire::hello hello;
  bool sends_welcome = true;
  wire::welcome welcome{.from = {replica, {1}}, .name = "pay-2"};
  time_point now = runtime::now();
  fake_router events;
  peer_connections pool{context, event_loop.loop(), events};
};

TEST_CASE("a successful handshake opens the connection with the features that both sides support") {
  pool_fixture fixture;
  SUBCASE("the replica has the feature") { fixture.welcome.features = {wire::feature::test}; }
  SUBCASE("the replica lacks the feature") { fixture.welcome.features = {}; }
  fixture.announce_replica();
  CHECK_FALSE(fixture.is_open());
  fixture.connect();
  CHECK(fixture.hello.name == "shop-1");
  CHECK(fixture.events.connected.front() == replica);
  REQUIRE(fixture.is_open());
  const auto features = fixture.event_loop.on_loop([&] { return fixture.pool.find(replica)->features; });
  CHECK(features == fixture.welcome.features);
  fixture.dial();  // dialing a connected node reports the connection as up again
  CHECK(fixture.events.connected.size() == 2);
  CHECK(fixture.events.close_reasons.empty());
}

TEST_CASE("the connection is closed if a different node listens at the expected address") {
  pool_fixture fixture;
  fixture.welcome = {.from = {{8}, {1}}, .name = "pay-9"};
  fixture.announce_replica();
  fixture.dial();
  CHECK(fixture.wait_for_close_reason() ==
        "a different node, pay-9, is listening at " + to_string(fixture.address));
  CHECK_FALSE(fixture.is_open());
}

TEST_CASE("a failed connection attempt is reported immediately with its reason") {
  pool_fixture fixture;
  SUBCASE("the node's address is unknown") {
    fixture.dial();
    CHECK(fixture.wait_for_close_reason() == "the node's address is unknown");
  }
  SUBCASE("no process listens at the address") {
    fixture.event_loop.on_loop([&] { ::shutdown(fixture.listener->fd(), SHUT_RDWR); });
    fixture.announce_replica();
    fixture.dial();
    CHECK(fixture.wait_for_close_reason() == "Connection refused");
  }
  SUBCASE("the peer rejects the handshake") {
    fixture.sends_welcome = false;
    fixture.announce_replica();
    fixture.dial();
    REQUIRE(fixture.event_loop.eventually([&] { return !fixture.replica_side.received.empty(); }));
    fixture.send_from_replica(
        wire::handshake_frame(wire::rejection{{code::permission_denied, "this is another cluster"}}));
    CHECK(fixture.wait_for_close_reason().find("handshake rejected: this is another cluster") == 0);
  }
  SUBCASE("the handshake times out") {
    fixture.sends_welcome = false;
    fixture.announce_replica();
    fixture.dial();
    fixture.check_at(fixture.now + 1900ms);
    CHECK(fixture.events.close_reasons.empty());
    fixture.check_at(fixture.now + 2s);
    CHECK(fixture.wait_for_close_reason() == "timed out while connecting to the node");
  }
}

TEST_CASE("the connection is closed with a reason if its node changes address or leaves the cluster") {
  pool_fixture fixture;
  fixture.connect();
  SUBCASE("the node changes its address") {
    fixture.address = *parse_endpoint("127.0.0.1:1");
    fixture.announce_replica();
    CHECK(fixture.wait_for_close_reason() == "the node's address has changed");
    CHECK(fixture.pool.label_of(replica).address == "127.0.0.1:1");
  }
  SUBCASE("the node leaves the cluster") {
    fixture.announce_replica(node_status::gone);
    CHECK(fixture.wait_for_close_reason() == "the node is no longer a cluster member");
    CHECK(fixture.events.views.back().status == node_status::gone);
    CHECK(fixture.pool.label_of(replica).name == to_hex(7));
  }
}

TEST_CASE("the last responses of a drained node are still read after it has left the cluster") {
  pool_fixture fixture;
  fixture.connect();
  fixture.announce_replica(node_status::draining);
  fixture.announce_replica(node_status::gone);
  fixture.send_from_replica(wire::encode(wire::go_away{"it is stopping"}));
  wire::reply_envelope reply;
  reply.set_attempt_id({42});
  fixture.send_from_replica(reply.message());
  REQUIRE(fixture.event_loop.eventually([&] { return !fixture.events.responses.empty(); }));
  CHECK(fixture.events.views.back().status == node_status::gone);
  fixture.event_loop.on_loop([&] {
    fixture.accepted->close("it stops");
    fixture.event_loop.loop().dispose(std::move(fixture.accepted));
  });
  CHECK(fixture.wait_for_close_reason() == "the peer closed the connection");
  fixture.check_at(fixture.now + 1s);
  CHECK(fixture.pool.label_of(replica).name == to_hex(7));
}

TEST_CASE("frames from a replica are dispatched by type and a client-only frame closes the connection") {
  pool_fixture fixture;
  fixture.connect();
  wire::reply_envelope reply;
  reply.set_attempt_id({42});
  fixture.send_from_replica(reply.message());
  fixture.send_from_replica(wire::encode(wire::load_response{.load = {.metrics = "metrics"}}));
  fixture.send_from_replica(wire::encode(wire::go_away{"new kernel"}));
  REQUIRE(fixture.event_loop.eventually([&] { return fixture.events.views.size() == 2; }));
  CHECK(fixture.events.responses == std::vector<std::uint64_t>{42});
  CHECK(fixture.events.loads == std::vector<std::string>{"metrics"});
  CHECK(fixture.events.views.back().status == node_status::draining);
  fixture.send_from_replica(wire::encode(wire::cancel{{42}}));
  CHECK(fixture.wait_for_close_reason() ==
        "the peer sent a frame that only the client side of a connection may send");
}

TEST_CASE(
    "the keepalive pings a connection that receives nothing, then reports it as unresponsive, and finally "
    "closes it") {
  pool_fixture fixture;
  std::vector<identity> alive;
  fixture.event_loop.on_loop([&] {
    fixture.pool.set_liveness_callback([&](const std::vector<identity>& nodes) { alive = nodes; });
  });
  fixture.connect();
  fixture.check_at(runtime::now());
  fixture.send_from_replica(wire::encode(wire::load_response{.load = {.metrics = "metrics"}}));
  REQUIRE(fixture.event_loop.eventually([&] { return fixture.events.loads.size() == 1; }));
  auto time = runtime::now();
  const auto advance = [&](duration elapsed) {
    const auto end = time + elapsed;
    while (time < end) fixture.check_at(time += 50ms);
  };
  advance(50ms);
  CHECK(alive == std::vector{fixture.welcome.from});
  advance(350ms);
  REQUIRE(fixture.event_loop.eventually([&] { return fixture.replica_side.received.size() == 2; }));
  advance(150ms);
  CHECK(fixture.events.unresponsive.empty());
  advance(200ms);
  CHECK(fixture.events.unresponsive == std::vector<node_id>{replica});
  advance(5s);
  CHECK(fixture.events.unresponsive.size() == 1);
  CHECK(fixture.is_open());
  advance(10s);
  CHECK(fixture.wait_for_close_reason() == "the node was unresponsive for too long");
}

TEST_CASE("a stalled partial response is discarded only after its attempt has ended") {
  for (const bool in_flight : {true, false}) {
    CAPTURE(in_flight);
    pool_fixture fixture;
    fixture.events.attempts_are_in_flight = in_flight;
    fixture.connect();
    wire::reply_envelope large, small;
    large.set_attempt_id({1});
    large.results().initAs<capnp::Data>(300'000);
    small.set_attempt_id({2});
    wire::chunk_writer writer;
    writer.add(large.message(), nullptr, 1);
    std::vector<std::byte> bytes;
    while (!writer.empty()) wire::test::append_next(writer, bytes);
    wire::append_frame(bytes, small.message());
    fixture.send_bytes(std::span(bytes).first(200'000));
    fixture.check_at(runtime::now());
    fixture.send_bytes(std::span(bytes).subspan(200'000));
    const auto expected = in_flight ? std::vector<std::uint64_t>{1, 2} : std::vector<std::uint64_t>{2};
    CHECK(fixture.events.responses == expected);
  }
}

TEST_CASE("partial messages close the connection only if they exceed the limit for a correct sender") {
  constexpr std::uint32_t message_words = 64u << 10, chunk_words = 8000;
  pool_fixture fixture;
  fixture.context.connection_limits.frames.max_message_size = message_words * sizeof(capnp::word);
  fixture.connect();
  const auto send_incomplete_message = [&](std::uint32_t message_id) {
    std::vector<std::uint32_t> chunk{chunk_words + 1, wire::chunk_magic, message_id, message_words};
    chunk.resize(chunk.size() + std::size_t{2} * chunk_words);
    for (int i = 0; i < 8 && fixture.is_open(); ++i) fixture.send_bytes(std::as_bytes(std::span(chunk)));
  };
  send_incomplete_message(1);
  send_incomplete_message(2);
  CHECK(fixture.is_open());
  send_incomplete_message(3);
  CHECK(fixture.wait_for_close_reason().starts_with("the peer's incomplete messages exceed"));
}

TEST_CASE("a pause of the local process does not mark peers as unresponsive") {
  pool_fixture fixture;
  fixture.connect();
  const auto time = runtime::now();
  fixture.check_at(time + 50ms);
  fixture.check_at(time + 30s);
  fixture.check_at(time + 30s + 50ms);
  CHECK(fixture.events.unresponsive.empty());
  CHECK(fixture.is_open());
}

TEST_CASE(
    "a silent connection is replaced at the first missed ping, even if the local process keeps pausing") {
  pool_fixture fixture;
  fixture.welcomes_replacement = true;
  fixture.connect();
  const auto current = [&] { return fixture.pool.find(replica)->connection; };
  const auto* const silent = fixture.event_loop.on_loop(current);
  auto time = runtime::now();
  for (int i = 1; i < 40 && fixture.events.unresponsive.empty(); ++i)
    fixture.check_at(time += i % 4 == 0 ? 1s : 50ms);
  CHECK(fixture.events.unresponsive.size() == 1);
  fixture.check_at(time + 50ms);
  CHECK(fixture.event_loop.eventually([&] { return current() != silent; }));
  CHECK(fixture.events.close_reasons.empty());
}

}  // namespace troupe::router
