// Tests that malformed or malicious input from one peer does not affect a node's other peers. Also tests the
// load reports that a node sends to its callers. Most tests use raw sockets against a real node.
#include <atomic>
#include <cstddef>
#include <cstring>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <poll.h>

#include <troupe/random.hpp>

#include "core/node/raw_peer_fixture.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "node/config/options.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using lab::eventually;
using test::bench_request;
using test::bytes;
using test::frame_header;
using test::raw_peer;
using test::server_fixture;

TEST_CASE("random bytes close only the connection that sent them") {
  server_fixture fixture;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    raw_peer peer(fixture.server->address());
    if (seed % 3 > 0) peer.send_hello();
    bytes noise(8 * (1 + random.below(200)));
    for (auto& byte : noise) byte = static_cast<std::byte>(random());
    if (seed % 3 > 0) {
      const auto head = frame_header(static_cast<std::uint32_t>(noise.size() / 8));
      noise.insert(noise.begin(), head.begin(), head.end());
    }
    (void)peer.send(noise);
    if (seed % 10 == 0) CHECK(fixture.is_serving());
  }
  CHECK(fixture.is_serving());
  CHECK(eventually([&] { return fixture.counter("connections_closed") >= 60; }));
  CHECK(fixture.counter("bad_frames") > 0);
}

TEST_CASE("mutated requests never crash the node") {
  server_fixture fixture;
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    raw_peer peer(fixture.server->address());
    peer.send_hello();
    auto request = bench_request(seed, static_cast<std::uint16_t>(random.below(14)));
    request.text = "lab.Front";
    request.extension_fields().initMetadata(2)[0].setKey("tenant");
    request.payload().initAs<lab::zero_copy::Bench::EchoParams>().setText("a text of some length");
    auto frame = wire::test::serialize(request);
    const auto flips = 1 + random.below(4);
    for (std::uint32_t i = 0; i < flips; ++i)
      frame[8 + random.below(static_cast<std::uint32_t>(frame.size() - 8))] =
          static_cast<std::byte>(random());
    (void)peer.send(frame);
    if (seed % 50 == 0) CHECK(fixture.is_serving());
  }
  fixture.bench_state->release = true;
  CHECK(fixture.is_serving());
}

TEST_CASE("an unreadable call chain closes the connection and cancels its requests in flight") {
  server_fixture fixture;
  raw_peer peer(fixture.server->address());
  peer.send_hello();
  auto held = bench_request(1, 4);
  held.payload().initAs<lab::zero_copy::Bench::HoldParams>();
  peer.send(held);
  REQUIRE(eventually(
      [&] { return fixture.bench_state->executed >= 1 && !fixture.bench_state->last_node().empty(); }));
  auto frame = wire::test::serialize(bench_request(2, 0));
  const std::uint32_t text_bytes = 1000;  // more than the frame has
  std::memcpy(frame.data() + wire::header_bytes + offsetof(wire::common_header, text_bytes), &text_bytes,
              sizeof text_bytes);
  REQUIRE(peer.send(frame));
  (void)peer.receive();  // Skip the server's handshake response.
  CHECK(peer.is_closed());
  CHECK(eventually([&] { return fixture.bench_state->cancelled == 1; }));
  CHECK(fixture.is_serving());
}

TEST_CASE("oversized and empty frames close the connection and truncated frames do no harm") {
  server_fixture fixture;
  for (const std::uint32_t words : {1u << 31, (8u << 20) + 1, 0u}) {
    raw_peer peer(fixture.server->address());
    REQUIRE(peer.send(frame_header(words)));
    CHECK(peer.is_closed());
  }
  std::vector<std::unique_ptr<raw_peer>> slow_peers;
  for (int i = 0; i < 20; ++i) {
    slow_peers.push_back(std::make_unique<raw_peer>(fixture.server->address()));
    slow_peers.back()->send_hello();
    auto truncated = frame_header(8u << 20);
    truncated.resize(100);
    REQUIRE(slow_peers.back()->send(truncated));
  }
  CHECK(fixture.is_serving());
  slow_peers.clear();
  CHECK(fixture.is_serving());
}

TEST_CASE("a peer with an invalid or missing handshake is rejected") {
  server_fixture fixture([](auto& options) { tune(options).server.handshake_timeout = 200ms; });
  {
    raw_peer peer(fixture.server->address());
    auto foreign = test::default_hello();
    foreign.cluster = "elsewhere";
    peer.send_control(foreign);
    const auto response = peer.receive_message();
    REQUIRE(response);
    REQUIRE(response->kind() == wire::frame_kind::rejection);
    const auto rejection = wire::read_welcome(*response);
    CHECK(rejection.error().code == code::permission_denied);
    CHECK(rejection.error().message.find("cluster 'lab', but the caller belongs to 'elsewhere'") !=
          std::string::npos);
    CHECK(peer.is_closed());
  }
  {
    raw_peer peer(fixture.server->address());
    auto newer = test::default_hello();
    newer.version = 99;
    peer.send_control(newer);
    const auto response = peer.receive_message();
    REQUIRE(response);
    REQUIRE(response->kind() == wire::frame_kind::rejection);
    const auto rejection = wire::read_welcome(*response);
    CHECK(rejection.error().code == code::failed_precondition);
    CHECK(rejection.error().message.find("version 99; upgrade node fortress to the release") !=
          std::string::npos);
    CHECK(peer.is_closed());
  }
  CHECK(fixture.counter("handshakes_rejected") == 2);
  const auto before = fixture.bench_state->executed.load();
  raw_peer early(fixture.server->address());
  auto message = bench_request(1, 0);
  message.payload().initAs<lab::zero_copy::Bench::EchoParams>();
  early.send(message);
  CHECK(early.is_closed());
  CHECK(fixture.bench_state->executed == before);
  CHECK(fixture.counter("bad_frames") == 1);
  raw_peer idle_peer(fixture.server->address());
  CHECK(idle_peer.is_closed());
  CHECK(fixture.is_serving());
}

TEST_CASE(
    "an oversized hello closes the connection without a response, even if the sender resets it immediately") {
  server_fixture fixture;
  auto oversized = test::default_hello();
  oversized.cluster = std::string(64 << 10, 'x');
  {
    raw_peer peer(fixture.server->address());
    peer.send_control(oversized);
    CHECK(peer.is_closed());
  }
  for (int i = 0; i < 20; ++i) {
    raw_peer peer(fixture.server->address());
    peer.send_control(oversized);
    peer.reset();
  }
  CHECK(eventually([&] { return fixture.counter("handshakes_incomplete") >= 21; }));
  CHECK(fixture.is_serving());
}

TEST_CASE("a reply reports how many of the requests in flight arrived on the same connection") {
  server_fixture fixture;
  const auto hold = [](raw_peer& peer, std::uint64_t attempt) {
    auto message = bench_request(attempt, 4);
    message.payload().initAs<lab::zero_copy::Bench::HoldParams>();
    peer.send(message);
  };
  raw_peer first_peer(fixture.server->address());
  raw_peer second_peer(fixture.server->address());
  for (auto* connection : {&first_peer, &second_peer}) connection->handshake();
  hold(first_peer, 1);
  hold(first_peer, 2);
  hold(second_peer, 1);
  // Wait for four executions: the three `hold` calls, and the echo that the fixture made during setup.
  REQUIRE(eventually([&] { return fixture.bench_state->executed >= 4; }));
  auto message = bench_request(3, 0);
  message.payload().initAs<lab::zero_copy::Bench::EchoParams>().setText("x");
  first_peer.send(message);
  const auto reply = first_peer.receive_message();
  REQUIRE(reply);
  const auto load = wire::read_reply(*reply).value().load;
  CHECK(load.in_flight == 4);
  CHECK(load.caller_in_flight == 3);
  CHECK_FALSE(load.has(rpc::load_flag::overloaded));
  fixture.bench_state->release = true;
}

TEST_CASE("a request is redirected with a load report if the queue has reached its redirect threshold") {
  server_fixture fixture;
  raw_peer caller(fixture.server->address());
  caller.handshake();
  const auto send = [&](std::uint64_t attempt, std::uint16_t method, std::uint32_t redirect_threshold) {
    auto request = bench_request(attempt, method);
    if (method == 5)
      request.payload().initAs<lab::zero_copy::Bench::BlockParams>().setMillis(lab::bench::until_released);
    request.header.redirect_threshold = redirect_threshold;
    caller.send(request);
  };
  const auto is_redirected = [&](std::uint64_t attempt) {
    const auto response = caller.receive_message();
    REQUIRE(response);
    const auto reply = wire::read_reply(*response).value();
    CHECK(reply.attempt.value == attempt);
    if (!reply.failed) return false;
    CHECK(reply.failed->outcome == rpc::attempt_outcome::redirected);
    CHECK(reply.failed->advice == rpc::retry_advice::may_retry);
    CHECK_FALSE(reply.load.has(rpc::load_flag::overloaded));
    CHECK(reply.load.in_flight == 2);
    CHECK(reply.load.caller_in_flight == 2);
    return true;
  };
  // Requests that have only just arrived do not count toward the threshold.
  const auto end_burst = [&] {
    caller.send_control(wire::ping{});
    REQUIRE(caller.receive_message());
    std::this_thread::sleep_for(1ms);
  };
  SUBCASE("queued requests count toward the threshold") {
    send(1, 5, 1);  // The queue is still empty, so this blocking request is admitted.
    REQUIRE(eventually([&] { return fixture.bench_state->running == 1; }));
    send(2, 0, 3);
    end_burst();
    send(3, 0, 2);
    CHECK(is_redirected(3));
    fixture.bench_state->release = true;
    CHECK_FALSE(is_redirected(1));
    CHECK_FALSE(is_redirected(2));
  }
  SUBCASE("suspended handlers count toward the threshold") {
    for (std::uint64_t attempt = 1; attempt <= 2; ++attempt) send(attempt, 4, 2);
    end_burst();
    send(3, 4, 2);
    CHECK(is_redirected(3));
    fixture.bench_state->release = true;
  }
}

TEST_CASE("a load query gets an immediate response even while the service is blocked") {
  server_fixture fixture;
  const auto query_load = [](raw_peer& peer, const char* service) {
    peer.send_control(wire::load_query{service, 7});
  };
  const auto receive_load = [&](raw_peer& peer) {
    const auto message = peer.receive_message();
    REQUIRE(message);
    REQUIRE(message->kind() == wire::frame_kind::load_response);
    const auto response = wire::read_load_response(*message);
    CHECK(response.id == 7);
    return response.load;
  };
  raw_peer first_peer(fixture.server->address());
  raw_peer second_peer(fixture.server->address());
  for (auto* connection : {&first_peer, &second_peer}) connection->handshake();
  for (const std::uint64_t attempt : {1, 2, 3}) {
    auto message = bench_request(attempt, 5);
    message.payload().initAs<lab::zero_copy::Bench::BlockParams>().setMillis(~0u);
    (attempt == 3 ? second_peer : first_peer).send(message);
  }
  REQUIRE(eventually([&] { return fixture.bench_state->running == 1; }));
  // The server reads each connection in order, so a response to a load query proves that the server has read
  // that peer's earlier requests.
  query_load(second_peer, "lab.Bench");
  (void)receive_load(second_peer);
  query_load(first_peer, "lab.Nothing");
  query_load(first_peer, "lab.Bench");
  const auto busy = receive_load(first_peer);  // The query for the unknown service gets no response.
  CHECK(busy.in_flight == 3);
  CHECK(busy.caller_in_flight == 2);
  CHECK(busy.workers == 1);
  fixture.bench_state->release = true;
  CHECK(fixture.counter("load_queries") == 3);
}

TEST_CASE("a router probes its replicas for their load and receives responses") {
  const auto bench_state = std::make_shared<lab::bench_state>();
  node first_replica(lab::options_of("one"));
  lab::host_bench(first_replica, bench_state);
  node second_replica(lab::options_of("two", {lab::address_of(first_replica)}));
  lab::host_bench(second_replica, bench_state);
  node caller(lab::options_of("caller", {lab::address_of(first_replica)}));
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 2; }));
  const auto counter = [](node& target, const char* name) -> std::uint64_t {
    const auto reply =
        target.client<admin::Admin>().connections().to_node(target.self().node).result().wait();
    REQUIRE(reply);
    for (const auto entry : reply->getCounters())
      if (entry.getName() == name) return entry.getValue();
    return 0;
  };
  for (node* replica : {&first_replica, &second_replica})  // Idle replicas are not probed.
    replica->client<lab::Bench>().hold().to_node(replica->self().node).timeout(1min).then([](const auto&) {});
  CHECK(eventually([&] {
    REQUIRE(caller.client<lab::Bench>().echo("x").result().wait());
    return counter(caller, "probe_responses") >= 5;
  }));
  bench_state->release = true;
  // Both counters keep growing, so the smaller one must be read first.
  const auto responses = counter(caller, "probe_responses");
  CHECK(counter(caller, "probes") >= responses);
  CHECK(counter(first_replica, "load_queries") + counter(second_replica, "load_queries") >= 5);
}

TEST_CASE("an invalid sync message or a second sync closes the connection") {
  server_fixture fixture;
  membership::sync_message opening;
  opening.kind = membership::sync_kind::open;
  opening.from = test::default_hello().from;
  opening.log2_buckets = 4;
  opening.covered = {0};
  const auto good = membership::encode(opening, membership::cluster_hash(fixture.server->cluster()));
  opening.log2_buckets = 99;
  const auto bad = membership::encode(opening, membership::cluster_hash(fixture.server->cluster()));
  const auto send_sync = [](raw_peer& peer, const bytes& message) {
    peer.send(wire::encode(wire::sync_bytes{message}));
  };
  SUBCASE("an empty message is rejected") {
    raw_peer peer(fixture.server->address());
    peer.handshake();
    send_sync(peer, {});
    CHECK(peer.is_closed());
  }
  SUBCASE("a message with an out-of-range field is rejected") {
    raw_peer peer(fixture.server->address());
    peer.handshake();
    send_sync(peer, bad);
    CHECK(peer.is_closed());
  }
  SUBCASE("a second sync is rejected while the first is in progress") {
    raw_peer peer(fixture.server->address());
    peer.handshake();
    send_sync(peer, good);
    send_sync(peer, good);
    CHECK(peer.is_closed());
  }
  SUBCASE("a second sync is rejected after the response to the first") {
    raw_peer peer(fixture.server->address());
    peer.handshake();
    send_sync(peer, good);
    REQUIRE_FALSE(peer.receive().words.empty());
    send_sync(peer, good);
    CHECK(peer.is_closed());
  }
  CHECK(fixture.counter("bad_frames") == 1);
  CHECK(fixture.is_serving());
}

TEST_CASE("a request that exceeds the nesting limit fails without affecting others") {
  server_fixture fixture;
  raw_peer peer(fixture.server->address());
  peer.handshake();
  auto message = bench_request(7, 9);
  auto tree = message.payload().initAs<lab::zero_copy::Bench::WalkParams>().initTree();
  for (int i = 0; i < 10'000; ++i) tree = tree.initChild();
  peer.send(message);
  const auto response = peer.receive_message();
  REQUIRE(response);
  const auto reply = wire::read_reply(*response).value();
  CHECK(reply.attempt.value == 7);
  REQUIRE(reply.failed);
  CHECK(reply.failed->code == code::invalid_argument);
  CHECK(fixture.is_serving());
}

TEST_CASE("UDP packets that are invalid or from another cluster are counted and ignored") {
  server_fixture fixture;
  const net::owned_fd fd(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const auto destination = net::to_socket_address(fixture.server->address());
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    random_source random(seed);
    bytes noise(random.below(1500));
    for (auto& byte : noise) byte = static_cast<std::byte>(random());
    if (seed % 3 == 0)
      noise = membership::encode(membership::packet{}, membership::cluster_hash("elsewhere"));
    (void)::sendto(fd.get(), noise.data(), noise.size(), 0, destination.get(), destination.size);
    if (seed % 20 == 0) std::this_thread::sleep_for(1ms);
  }
  CHECK(eventually([&] {
    return fixture.counter("gossip_bad_packets") > 50 && fixture.counter("gossip_foreign_packets") > 25;
  }));
  CHECK(fixture.is_serving());
  CHECK(fixture.server->members().size() == 2);
}

TEST_CASE("calls fail over from a replica that is unresponsive after the handshake") {
  server_fixture fixture;
  auto listening = net::listen_on(*parse_endpoint("127.0.0.1:0"));
  REQUIRE(listening);
  const identity self{node_id_of("lab", "statue"), epoch{77}};
  std::atomic<bool> should_stop{false};
  std::atomic<int> accepted{0};
  // This fake replica completes the handshake and then never responds.
  std::thread unresponsive_replica([&] {
    std::vector<std::unique_ptr<raw_peer>> peers;
    while (!should_stop) {
      pollfd poll_entry{listening->tcp.get(), POLLIN, 0};
      if (::poll(&poll_entry, 1, 20) <= 0) continue;
      const int fd = ::accept4(listening->tcp.get(), nullptr, nullptr, SOCK_CLOEXEC);
      if (fd < 0) continue;
      peers.push_back(std::make_unique<raw_peer>(fd));
      (void)peers.back()->receive();
      peers.back()->send_control(wire::welcome{.from = self});
      ++accepted;
    }
  });
  // Announce the fake replica to the caller by gossip.
  membership::update update;
  update.subject = self;
  update.incarnation = 1;
  update.mode = membership::mode::ready;
  update.attributes = membership::make_attributes("statue", listening->bound);
  update.registration_version = 1;
  update.registration = std::make_shared<const membership::registration>(
      membership::registration{1, "", {{"lab.Bench", lab::BenchService::descriptor().id, 100}}});
  membership::packet gossip;
  gossip.from = self;
  gossip.from_address = listening->bound;
  gossip.updates = {update};
  const auto packet = membership::encode(gossip, membership::cluster_hash("lab"));
  const auto destination = net::to_socket_address(fixture.caller->address());
  (void)::sendto(listening->udp.get(), packet.data(), packet.size(), 0, destination.get(), destination.size);
  CHECK(eventually([&] { return lab::known_replica_count(*fixture.caller, "lab.Bench") == 2; }));
  CHECK(eventually([&] { return accepted > 0; }));
  int failed = 0;
  duration max_latency{0};
  const auto bench = fixture.caller->client<lab::Bench>();
  const auto deadline = std::chrono::steady_clock::now() + 3s;
  while (std::chrono::steady_clock::now() < deadline) {
    const auto start = std::chrono::steady_clock::now();
    failed += bench.echo("x").result().wait() ? 0 : 1;
    max_latency = std::max<duration>(max_latency, std::chrono::steady_clock::now() - start);
  }
  CHECK(failed == 0);
  // The caller should detect the unresponsive replica within 750 ms (keepalive interval, timeout and check
  // period). The bound of 5 s allows for a busy machine.
  CHECK(max_latency < 5s);
  should_stop = true;
  unresponsive_replica.join();
}
