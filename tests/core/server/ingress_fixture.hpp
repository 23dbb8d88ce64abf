// A fixture that runs an `ingress` (the server's handling of incoming connections) on a loopback port, with
// clients that send it raw frames.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "core/net/loop_fixture.hpp"
#include "core/runtime/node_context_fixture.hpp"
#include "core/server/request_fixture.hpp"
#include "runtime/clock.hpp"
#include "server/ingress.hpp"
#include "wire/call.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"
#include "wire/stream.hpp"

namespace troupe::server::test {

using bytes = std::vector<std::byte>;
using wire::frame_kind;
using wire::handshake_frame;

inline constexpr auto service_name = "test.Echo";

inline wire::hello valid_hello(std::uint64_t node = 7) {
  return {.cluster = "test", .from = {{node}, {1}}, .name = "shop-1"};
}

/// The client side of one connection.
struct test_client {
  /// Waits for the next frame from the server and returns it. Fails the test if none arrives.
  wire::message_ptr next_frame(net::loop_fixture& io) {
    REQUIRE(io.eventually([&] { return events.received.size() > frames_read; }));
    return io.on_loop(
        [&] { return wire::open(events.received[frames_read++], wire::frame_limits{}).value(); });
  }

  net::connection_recorder events;
  std::unique_ptr<net::connection> connection;
  std::size_t frames_read = 0;
};

/// A server with one service whose handler never runs. Tests take the requests from the service's queue and
/// complete them explicitly.
class ingress_fixture {
 public:
  explicit ingress_fixture(const server::options& options = {}, std::size_t memory_bytes = 1u << 30)
      : config(options), usage{{std::make_shared<runtime::budget>(memory_bytes)}} {
    auto sockets = net::listen_on(*parse_endpoint("127.0.0.1:0"));
    REQUIRE(sockets);
    address = sockets->bound;
    auto service =
        std::make_unique<hosted_service>(service_spec{.name = service_name, .authorizer = echo_authorizer()});
    echo = service.get();
    echo->instances[0].queue = std::make_shared<runtime::run_queue>();
    services.emplace(wire::service_key_of(service_name), std::move(service));
    io.on_loop([&] {
      dispatcher.open([] {}, [] {});
      server_ingress = std::make_unique<ingress>(
          shared, io.loop(), config, registry, services, dispatcher,
          ingress::collaborators{.on_sync_message =
                                     [this](connection_id, const std::optional<principal>&, bytes message,
                                            ingress::collaborators::sync_responder respond) {
                                       syncs.push_back({std::move(message), std::move(respond)});
                                     },
                                 .on_sync_closed = [this](connection_id) { ++syncs_aborted; }});
      server_ingress->listen(std::move(sockets->tcp));
      server_ingress->start([this] { ++local_wakes; });
      server_ingress->start_accepting();
    });
  }
  ~ingress_fixture() {
    io.on_loop([&] { queued_requests.clear(); });
    if (!stopped) stop();
    io.on_loop([&] { dispatcher.close(); });
    for (auto& client : clients) disconnect(*client);
    io.on_loop([] {});
  }

  void stop() {
    stopped = true;
    io.on_loop([&] {
      server_ingress->stop_accepting();
      server_ingress->close("the test is over");
    });
  }

  test_client& dial() {
    auto& client = *clients.emplace_back(std::make_unique<test_client>());
    io.on_loop([&] {
      client.connection = shared.connector_for(io.loop()).dial(address, client.events).value();
      client.connection->start();
    });
    REQUIRE(io.eventually([&] { return client.events.opened > 0; }));
    return client;
  }
  /// Connects a client and completes the handshake.
  test_client& join(const wire::hello& hello = valid_hello()) {
    auto& client = dial();
    send(client, handshake_frame(hello));
    REQUIRE(wire::read_welcome(*client.next_frame(io)));
    return client;
  }
  /// Closes the client's socket.
  void disconnect(test_client& client) {
    io.on_loop([&] {
      if (client.connection) client.connection->close("enough");
      io.loop().dispose(std::move(client.connection));
    });
  }
  void send(test_client& client, const wire::outgoing_message& message) {
    io.on_loop([&] { client.connection->send(message, net::connection::when_full::append); });
  }
  void send_request(test_client& client, std::uint64_t attempt) {
    wire::request_envelope envelope;
    envelope.begin({.service = service_name});
    envelope.stamp({.attempt = {attempt}, .remaining = 30s}, {});
    send(client, envelope.message());
  }
  /// Sends a ping and waits for the pong. The server has then processed all earlier frames of this client.
  void ping_and_wait(test_client& client) {
    send(client, encode(wire::ping{99}));
    CHECK(client.next_frame(io)->kind() == frame_kind::pong);
  }
  bool wait_until_closed(test_client& client) {
    return io.eventually([&] { return client.events.closed; });
  }
  /// Moves requests from the service's queue to `queued_requests` until `queued_requests` holds `count`
  /// requests. Returns false on timeout.
  bool wait_for_requests(std::size_t count) {
    return io.eventually([&] {
      std::vector<runtime::run_queue::item> items;
      echo->instances[0].queue->items().take(items);
      for (auto& item : items) {
        auto& queued = std::get<std::unique_ptr<runtime::queued_request, runtime::request_returner>>(item);
        queued_requests.emplace_back(static_cast<incoming_request*>(queued.release()));
      }
      return queued_requests.size() == count;
    });
  }
  void close_overdue(time_point now) {
    io.on_loop([&] { server_ingress->close_expired_connections(now); });
  }
  std::vector<runtime::connection_stats> connections() {
    return io.on_loop([&] { return collect_stats().first; });
  }
  std::uint64_t counter(std::string_view name) {
    const auto counters = io.on_loop([&] { return collect_stats().second; });
    return static_cast<std::uint64_t>(std::ranges::find(counters, name, &metric::name)->value);
  }
  std::pair<std::vector<runtime::connection_stats>, runtime::counters> collect_stats() const {
    std::pair<std::vector<runtime::connection_stats>, runtime::counters> stats;
    server_ingress->collect_stats(stats.first, stats.second);
    return stats;
  }

  net::loop_fixture io;
  server::options config;
  runtime::node_context shared = troupe::test::make_node_context(io.engine(), "pay-2");
  endpoint address;
  service_table services;
  hosted_service* echo = nullptr;
  std::vector<wire::frame> local_responses;
  node_usage usage;
  connection_registry registry{config, shared.connection_limits.frames.max_message_size, 1, usage.memory};
  request_dispatcher dispatcher{
      shared,
      io.loop(),
      config,
      usage,
      {.send_local = [this](wire::frame response) { local_responses.push_back(std::move(response)); },
       .wake_by = [](time_point) {}}};
  struct sync_request {
    bytes message;
    ingress::collaborators::sync_responder respond;
  };
  std::vector<sync_request> syncs;
  int syncs_aborted = 0;
  int local_wakes = 0;
  bool stopped = false;
  std::unique_ptr<ingress> server_ingress;
  std::vector<std::unique_ptr<test_client>> clients;
  std::vector<request_ptr> queued_requests;
};

}  // namespace troupe::server::test
