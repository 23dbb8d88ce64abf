// Tests of `ingress` over real sockets: the handshake, connection limits, frame dispatch and timeouts.
// Timeouts are triggered by passing explicit times, so no test has to sleep.
#include <cstddef>
#include <string>

#include <doctest/doctest.h>
#include <unistd.h>

#include "core/server/ingress_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using namespace troupe::server::test;

bytes make_payload(std::size_t count) { return bytes(count, std::byte{5}); }

}  // namespace

TEST_CASE("a valid hello gets a welcome and identifies the node on the connection") {
  ingress_fixture fixture;
  auto& client = fixture.dial();
  REQUIRE(fixture.io.eventually([&] { return fixture.collect_stats().first.size() == 1; }));
  CHECK(fixture.connections()[0].state == "handshaking");
  CHECK(fixture.connections()[0].node.empty());
  fixture.send(client, handshake_frame(valid_hello()));
  const auto welcome = wire::read_welcome(*client.next_frame(fixture.io));
  REQUIRE(welcome);
  CHECK(welcome->name == "pay-2");
  CHECK(welcome->from == fixture.shared.self);
  CHECK(welcome->features == wire::feature_set::all());
  CHECK(fixture.connections()[0].state == "open");
  CHECK(fixture.connections()[0].node == "shop-1");
  CHECK(fixture.counter("connections_accepted") == 1);
}

TEST_CASE("an incompatible hello gets an error and its connection is closed") {
  ingress_fixture fixture;
  auto hello = valid_hello();
  auto expected = code::permission_denied;
  SUBCASE("the hello names another cluster") { hello.cluster = "staging"; }
  SUBCASE("the hello has another protocol version") {
    hello.version = wire::protocol_version + 1;
    expected = code::failed_precondition;
  }
  auto& client = fixture.dial();
  fixture.send(client, handshake_frame(hello));
  const auto response = wire::read_welcome(*client.next_frame(fixture.io));
  REQUIRE_FALSE(response);
  CHECK(response.error().code == expected);
  CHECK_FALSE(response.error().message.empty());
  CHECK(fixture.wait_until_closed(client));
  CHECK(fixture.connections().empty());
  CHECK(fixture.counter("handshakes_rejected") == 1);
}

TEST_CASE("a connection that does not start with a hello is closed without a response") {
  ingress_fixture fixture;
  fixture.echo->admission.phase = admission::service_phase::serving;
  auto& pending_client = fixture.dial();
  SUBCASE("the first frame is a request") { fixture.send_request(pending_client, 1); }
  SUBCASE("the first frame is a ping") { fixture.send(pending_client, encode(wire::ping{1})); }
  SUBCASE("the first frame is a sync message") {
    fixture.send(pending_client, wire::encode(wire::sync_bytes{make_payload(10)}));
  }
  CHECK(fixture.wait_until_closed(pending_client));
  CHECK(fixture.io.on_loop([&] { return pending_client.events.received.empty(); }));
  CHECK(fixture.counter("bad_frames") == 1);
  CHECK(fixture.io.on_loop([&] { return fixture.dispatcher.in_flight(); }) == 0);
  CHECK(fixture.syncs.empty());
}

TEST_CASE("an oversized hello closes the connection without being read in full") {
  ingress_fixture fixture;
  auto& pending_client = fixture.dial();
  auto oversized_hello = valid_hello();
  oversized_hello.name = std::string(wire::max_hello_bytes, 'x');
  fixture.send(pending_client, handshake_frame(oversized_hello));
  CHECK(fixture.wait_until_closed(pending_client));
  CHECK(fixture.io.on_loop([&] { return pending_client.events.received.empty(); }));
  CHECK(fixture.counter("handshakes_incomplete") == 1);
  CHECK(fixture.io.on_loop([&] { return fixture.dispatcher.in_flight(); }) == 0);
  CHECK(fixture.syncs.empty());
}

TEST_CASE("the oldest pending handshake is evicted when there are too many") {
  ingress_fixture fixture({{}, {.max_pending_handshakes = 2}});
  auto& client = fixture.join();
  auto& first = fixture.dial();
  auto& second = fixture.dial();
  REQUIRE(fixture.io.eventually([&] { return fixture.collect_stats().first.size() == 3; }));
  auto& third = fixture.dial();
  CHECK(fixture.wait_until_closed(first));
  for (auto* survivor : {&client, &second, &third})
    CHECK_FALSE(fixture.io.on_loop([&] { return survivor->events.closed; }));
}

TEST_CASE("a frame that a client must not send closes its connection") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  SUBCASE("the frame is a pong") { fixture.send(client, encode(wire::pong{1})); }
  SUBCASE("the frame is a go-away notice") { fixture.send(client, encode(wire::go_away{"why"})); }
  SUBCASE("the frame is of an unknown kind") {
    fixture.io.on_loop([&] { client.connection->complete_handshake(wire::known_frame_kinds + 1); });
    fixture.send(client, wire::outgoing_message(wire::common_header{}));
  }
  SUBCASE("the frame is a second hello") { fixture.send(client, handshake_frame(valid_hello())); }
  CHECK(fixture.wait_until_closed(client));
  CHECK(fixture.counter("bad_frames") == 1);
}

TEST_CASE("connections above max_connections are rejected until one closes") {
  ingress_fixture fixture({{.max_connections = 2}});
  auto& first = fixture.join();
  fixture.join(valid_hello(8));
  CHECK(fixture.wait_until_closed(fixture.dial()));
  CHECK(fixture.counter("connections_rejected") == 1);
  CHECK(fixture.connections().size() == 2);
  fixture.disconnect(first);
  REQUIRE(fixture.io.eventually([&] { return fixture.collect_stats().first.size() == 1; }));
  fixture.join(valid_hello(10));
  CHECK(fixture.connections().size() == 2);
}

TEST_CASE("an ingress that stops accepting keeps its existing connections until it is closed") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  fixture.io.on_loop([&] { fixture.server_ingress->stop_accepting(); });
  fixture.ping_and_wait(client);
  fixture.stop();
  CHECK(fixture.wait_until_closed(client));
  CHECK(fixture.connections().empty());
}

TEST_CASE("a ping gets a pong with the same number") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  fixture.send(client, encode(wire::ping{42}));
  const auto pong = client.next_frame(fixture.io);
  REQUIRE(pong->kind() == frame_kind::pong);
  CHECK(wire::read_pong(*pong).number == 42);
}

TEST_CASE("the response to a load query has the total load and the share of the querying client") {
  ingress_fixture fixture;
  fixture.echo->admission.phase = admission::service_phase::serving;
  auto& client = fixture.join();
  fixture.send_request(fixture.join(valid_hello(8)), 1);
  fixture.send_request(client, 1);
  REQUIRE(fixture.wait_for_requests(2));
  fixture.send(client, encode(wire::load_query{service_name, 7}));
  const auto response = client.next_frame(fixture.io);
  REQUIRE(response->kind() == frame_kind::load_response);
  const auto report = wire::read_load_response(*response);
  CHECK(report.id == 7);
  CHECK(report.load.in_flight == 2);
  CHECK(report.load.caller_in_flight == 1);
}

TEST_CASE("a load query for an unavailable service gets no response") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  SUBCASE("the service has not started") { fixture.send(client, encode(wire::load_query{service_name})); }
  SUBCASE("the node does not host the service") {
    fixture.send(client, encode(wire::load_query{"test.Other"}));
  }
  fixture.ping_and_wait(client);
  CHECK(fixture.counter("load_queries") == 1);
}

TEST_CASE("a request reaches its service's queue and the response returns on the same connection") {
  ingress_fixture fixture;
  fixture.echo->admission.phase = admission::service_phase::serving;
  auto& other_client = fixture.join(valid_hello(8));
  auto& client = fixture.join();
  fixture.send_request(client, 5);
  REQUIRE(fixture.wait_for_requests(1));
  CHECK(fixture.queued_requests[0]->head.caller->name == "shop-1");
  CHECK(fixture.queued_requests[0]->head.caller->id == valid_hello().from);
  fixture.io.on_loop([&] {
    CHECK(fixture.queued_requests[0]->try_start({}, runtime::now()));
    fixture.queued_requests[0]->complete(fixture.queued_requests[0]->execution.started_at(), runtime::now());
    fixture.queued_requests.clear();
  });
  const auto response = client.next_frame(fixture.io);
  REQUIRE(response->kind() == frame_kind::reply);
  const auto reply = wire::read_reply(*response);
  REQUIRE(reply);
  CHECK(reply->attempt == attempt_id{5});
  CHECK_FALSE(reply->failed);
  // Check that `other_client` did not get the reply too: its next frame must be the pong.
  fixture.ping_and_wait(other_client);
}

TEST_CASE("a request for an unknown service is rejected and the connection stays open") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  wire::request_envelope envelope;
  envelope.begin({.service = "test.Other"});
  envelope.stamp({.attempt = {5}, .remaining = 30s}, {});
  fixture.send(client, envelope.message());
  const auto response = client.next_frame(fixture.io);
  const auto reply = wire::read_reply(*response);
  REQUIRE(reply);
  REQUIRE(reply->failed);
  CHECK(reply->failed->outcome == rpc::attempt_outcome::rejected);
  fixture.ping_and_wait(client);
}

TEST_CASE("a cancel frame affects only the named attempt on its own connection") {
  ingress_fixture fixture;
  fixture.echo->admission.phase = admission::service_phase::serving;
  auto& client = fixture.join();
  auto& other_client = fixture.join(valid_hello(8));
  fixture.send_request(client, 5);
  fixture.send_request(client, 6);
  REQUIRE(fixture.wait_for_requests(2));
  fixture.send(other_client, encode(wire::cancel{{6}}));
  fixture.ping_and_wait(other_client);
  fixture.send(client, encode(wire::cancel{{5}}));
  // The server ignores an unknown attempt id.
  fixture.send(client, encode(wire::cancel{{77}}));
  fixture.ping_and_wait(client);
  CHECK(fixture.queued_requests[0]->attempt() == attempt_id{5});
  CHECK(fixture.queued_requests[0]->cancelled());
  CHECK_FALSE(fixture.queued_requests[1]->cancelled());
}

TEST_CASE("closing a connection cancels all of its requests in flight") {
  ingress_fixture fixture;
  fixture.echo->admission.phase = admission::service_phase::serving;
  auto& client = fixture.join();
  auto& other_client = fixture.join(valid_hello(8));
  fixture.send_request(client, 5);
  fixture.send_request(client, 6);
  REQUIRE(fixture.wait_for_requests(2));
  fixture.send_request(other_client, 5);
  REQUIRE(fixture.wait_for_requests(3));
  fixture.disconnect(client);
  REQUIRE(fixture.io.eventually([&] { return fixture.collect_stats().first.size() == 1; }));
  CHECK(fixture.queued_requests[0]->cancelled());
  CHECK(fixture.queued_requests[1]->cancelled());
  CHECK_FALSE(fixture.queued_requests[2]->cancelled());
  fixture.io.on_loop([&] { fixture.queued_requests.clear(); });
  CHECK(other_client.next_frame(fixture.io)->kind() == frame_kind::reply);
  CHECK(fixture.io.on_loop([&] { return fixture.dispatcher.in_flight(); }) == 0);
}

TEST_CASE("a connection that sends no hello is closed after the handshake timeout") {
  ingress_fixture fixture;
  const auto before = runtime::now();
  auto& pending_client = fixture.dial();
  auto& client = fixture.join();
  const auto after = runtime::now();
  fixture.close_overdue(before + fixture.config.handshake_timeout);
  CHECK(fixture.connections().size() == 2);
  fixture.close_overdue(after + fixture.config.handshake_timeout + 1ms);
  CHECK(fixture.wait_until_closed(pending_client));
  CHECK(fixture.connections().size() == 1);
  fixture.ping_and_wait(client);
}

TEST_CASE("an idle connection is closed and a ping resets the idle timeout") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  const auto first_check = runtime::now() + 1s;
  fixture.close_overdue(first_check);
  fixture.close_overdue(first_check + fixture.config.idle_timeout);
  CHECK(fixture.connections().size() == 1);
  fixture.ping_and_wait(client);
  const auto second_check = first_check + fixture.config.idle_timeout + 1s;
  fixture.close_overdue(second_check);
  fixture.close_overdue(second_check + fixture.config.idle_timeout);
  CHECK(fixture.connections().size() == 1);
  fixture.close_overdue(second_check + fixture.config.idle_timeout + 1ms);
  CHECK(fixture.wait_until_closed(client));
}

TEST_CASE("a connection is not idle while the bytes of a partial frame keep arriving") {
  ingress_fixture fixture;
  auto fd = net::begin_connect(fixture.address);
  REQUIRE(fd);
  REQUIRE(fixture.io.eventually([&] { return fixture.collect_stats().first.size() == 1; }));
  std::uint64_t sent = 0;
  const auto write_bytes = [&](const std::byte* data, std::size_t count) {
    REQUIRE(::write(fd->get(), data, count) == static_cast<ssize_t>(count));
    sent += count;
    REQUIRE(
        fixture.io.eventually([&] { return fixture.collect_stats().first.at(0).received_bytes == sent; }));
  };
  bytes encoded;
  wire::append_frame(encoded, handshake_frame(valid_hello()));
  write_bytes(encoded.data(), encoded.size());
  encoded.clear();
  wire::append_frame(encoded, wire::encode(wire::sync_bytes{make_payload(4000)}));
  auto now = runtime::now();
  for (std::size_t part = 0; part < 4; ++part) {
    write_bytes(encoded.data() + part * 1000, 1000);
    fixture.close_overdue(now += fixture.config.idle_timeout);
    REQUIRE(fixture.connections().size() == 1);
  }
  fixture.close_overdue(now + fixture.config.idle_timeout + 1ms);
  CHECK(fixture.connections().empty());
}

TEST_CASE("a go-away notice is sent only to clients that have completed the handshake") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  auto& pending_client = fixture.dial();
  REQUIRE(fixture.io.eventually([&] { return fixture.collect_stats().first.size() == 2; }));
  fixture.io.on_loop([&] { fixture.server_ingress->send_go_away("new kernel"); });
  const auto notice = client.next_frame(fixture.io);
  REQUIRE(notice->kind() == frame_kind::go_away);
  CHECK(wire::read_go_away(*notice).reason == "new kernel");
  fixture.send(pending_client, handshake_frame(valid_hello(8)));
  CHECK(pending_client.next_frame(fixture.io)->kind() == frame_kind::welcome);
}

TEST_CASE("several rounds of sync messages on one connection count as one sync") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  for (std::size_t round = 1; round <= 3; ++round) {
    fixture.send(client, wire::encode(wire::sync_bytes{make_payload(round)}));
    REQUIRE(fixture.io.eventually([&] { return fixture.syncs.size() == round; }));
    CHECK(fixture.syncs.back().message == make_payload(round));
    fixture.io.on_loop([&] { fixture.syncs.back().respond(make_payload(round * 10), ""); });
    const auto response = client.next_frame(fixture.io);
    REQUIRE(response->kind() == frame_kind::sync);
    CHECK(wire::read_sync(*response).size() == round * 10);
  }
  fixture.io.on_loop([&] { fixture.syncs.back().respond({}, ""); });  // An empty response sends no frame.
  fixture.ping_and_wait(client);
  CHECK(fixture.counter("gossip_syncs_served") == 1);
  CHECK(fixture.syncs_aborted == 0);
}

TEST_CASE("a stream item with the attempt id 0 does not reach membership") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  fixture.send(client, net::test_item(10, 5));
  fixture.ping_and_wait(client);
  CHECK(fixture.syncs.empty());
}

TEST_CASE("a sync message that arrives before the previous response closes the connection") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  fixture.send(client, wire::encode(wire::sync_bytes{make_payload(1)}));
  fixture.send(client, wire::encode(wire::sync_bytes{make_payload(2)}));
  CHECK(fixture.wait_until_closed(client));
  CHECK(fixture.io.on_loop([&] { return fixture.syncs.size(); }) == 1);
  CHECK(fixture.io.on_loop([&] { return fixture.syncs_aborted; }) == 1);
  // Responding after the connection has closed must be harmless.
  fixture.io.on_loop([&] { fixture.syncs[0].respond(make_payload(10), "too late"); });
}

TEST_CASE("a sync that membership rejects gets its last response before the connection closes") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  auto& other_client = fixture.join(valid_hello(8));
  fixture.send(client, wire::encode(wire::sync_bytes{make_payload(1)}));
  REQUIRE(fixture.io.eventually([&] { return fixture.syncs.size() == 1; }));
  fixture.io.on_loop([&] { fixture.syncs[0].respond(make_payload(3), "it makes no sense"); });
  CHECK(client.next_frame(fixture.io)->kind() == frame_kind::sync);
  CHECK(fixture.wait_until_closed(client));
  CHECK(fixture.counter("bad_frames") == 1);
  fixture.disconnect(other_client);  // Does not add to `syncs_aborted`: this client began no sync.
  REQUIRE(fixture.io.eventually([&] { return fixture.collect_stats().first.empty(); }));
  CHECK(fixture.syncs_aborted == 1);
}

TEST_CASE("the server stops reading from a client until that client reads its responses") {
  ingress_fixture fixture;
  auto& client = fixture.join();
  const auto connection_stats = [&] { return fixture.connections().at(0); };
  fixture.send(client, wire::encode(wire::sync_bytes{make_payload(1)}));
  REQUIRE(fixture.io.eventually([&] { return fixture.syncs.size() == 1; }));
  fixture.io.on_loop([&] { client.connection->pause_reading(); });
  fixture.io.on_loop([&] { fixture.syncs[0].respond(make_payload(32u << 20), ""); });
  REQUIRE(connection_stats().queued_bytes > fixture.shared.connection_limits.high_watermark);
  const auto received = connection_stats().received_bytes;
  fixture.send(client, encode(wire::ping{42}));
  for (int round = 0; round < 100; ++round) fixture.io.on_loop([] {});
  CHECK(connection_stats().received_bytes == received);
  fixture.io.on_loop([&] { client.connection->resume_reading(); });
  CHECK(client.next_frame(fixture.io)->kind() == frame_kind::sync);
  CHECK(client.next_frame(fixture.io)->kind() == frame_kind::pong);
  CHECK(connection_stats().received_bytes > received);
}

TEST_CASE("in-process requests and cancellations need no connection") {
  ingress_fixture fixture;
  fixture.echo->admission.phase = admission::service_phase::serving;
  const auto send_local = [&](const wire::outgoing_message& message) {
    auto frame = wire::copy_to_frame(message);
    REQUIRE(fixture.server_ingress->local_requests()->put(frame));
  };
  wire::request_envelope envelope;
  envelope.begin({.service = service_name});
  envelope.stamp({.attempt = {5}, .remaining = 30s}, {});
  send_local(envelope.message());
  CHECK(fixture.local_wakes == 1);
  fixture.io.on_loop([&] { fixture.server_ingress->read_local(runtime::now()); });
  REQUIRE(fixture.wait_for_requests(1));
  CHECK(fixture.queued_requests[0]->head.caller->name == fixture.shared.name);
  send_local(encode(wire::cancel{{5}}));
  fixture.io.on_loop([&] { fixture.server_ingress->read_local(runtime::now()); });
  CHECK(fixture.queued_requests[0]->cancelled());
  fixture.io.on_loop([&] { fixture.queued_requests.clear(); });
  CHECK(fixture.local_responses.size() == 1);
}

TEST_CASE("the write timeout closes a connection whose peer does not read but spares an idle one") {
  ingress_fixture fixture({{}, {.idle_timeout = 1h, .write_timeout = 10s}});
  auto& stalled = fixture.join();
  auto& idle = fixture.join(valid_hello(8));
  fixture.send(stalled, wire::encode(wire::sync_bytes{make_payload(1)}));
  REQUIRE(fixture.io.eventually([&] { return fixture.syncs.size() == 1; }));
  fixture.io.on_loop([&] { stalled.connection->pause_reading(); });
  fixture.io.on_loop([&] { fixture.syncs[0].respond(make_payload(32u << 20), ""); });
  auto now = runtime::now();
  fixture.close_overdue(now);
  fixture.close_overdue(now + 9s);
  CHECK(fixture.connections().size() == 2);
  // The kernel may still accept a few bytes into the socket buffer, which restarts the write timeout. Keep
  // advancing the time until the connection closes.
  for (int i = 0; i < 100 && fixture.connections().size() == 2; ++i) fixture.close_overdue(now += 10s);
  CHECK(fixture.connections().size() == 1);
  fixture.ping_and_wait(idle);
}

TEST_CASE("one peer cannot use up all connections") {
  ingress_fixture fixture({{.max_connections = 8}});
  for (int i = 0; i < 4; ++i) fixture.join();
  auto& surplus = fixture.dial();
  fixture.send(surplus, handshake_frame(valid_hello()));
  CHECK(wire::read_welcome(*surplus.next_frame(fixture.io)).error().code == code::resource_exhausted);
  fixture.join(valid_hello(8));
}
