// Tests that a node's memory use stays bounded if peers do not read responses or do not finish their
// requests. The tests use raw sockets against a real node.
#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "core/node/raw_peer_fixture.hpp"
#include "node/config/options.hpp"

using namespace troupe;
using lab::eventually;
using test::bench_request;
using test::bytes;
using test::raw_peer;
using test::server_fixture;

TEST_CASE("a server stops reading from a caller that never reads its responses") {
  constexpr std::size_t high_watermark = 1u << 20;
  constexpr std::size_t response_bytes = 200'000;
  constexpr std::size_t batch_size = 16;
  server_fixture fixture([](auto& options) {
    tune(options).connections.high_watermark = high_watermark;
    tune(options).connections.low_watermark = high_watermark / 4;
  });
  raw_peer peer(fixture.server->address());
  peer.handshake();
  std::atomic<bool> should_stop{false};
  std::thread sender([&] {
    for (std::uint64_t i = 1; i <= 2000 && !should_stop; ++i) {
      auto message = bench_request(i, 11);
      message.payload().initAs<lab::zero_copy::Bench::BulkParams>().setBytes(response_bytes);
      bytes frame;
      wire::append_frame(frame, message);
      // Send in batches. Otherwise the kernel would accept hundreds of requests before backpressure applies.
      if (!peer.send(frame)) return;
      if (i % batch_size == 0) std::this_thread::sleep_for(20ms);
    }
  });
  REQUIRE(eventually([&] { return fixture.max_queued_bytes() > high_watermark; }));
  std::uint64_t peak_queued = 0;
  for (int i = 0; i < 100; ++i) {
    peak_queued = std::max(peak_queued, fixture.max_queued_bytes());
    std::this_thread::sleep_for(5ms);
  }
  CHECK(fixture.is_serving());
  should_stop = true;
  sender.join();
  MESSAGE("at most " << peak_queued << " bytes were queued");
  // The queue can exceed the high watermark by the responses to the requests that the server reads from the
  // socket in one pass: four reads of 64 KiB, at 144 bytes per request.
  CHECK(peak_queued < high_watermark + 4 * (std::size_t{64} << 10) / 144 * (response_bytes + 100));
  CHECK(fixture.bench_state->executed < 2000);
}

TEST_CASE("a drain waits for a slow caller to read a large response until the drain timeout") {
  constexpr std::size_t response_bytes = 24u << 20;
  duration drain_timeout = 20s;
  SUBCASE("the drain completes when the caller reads the response") {}
  SUBCASE("the drain times out if the caller never reads") { drain_timeout = 100ms; }
  server_fixture fixture([&](auto& options) { options.drain_timeout = drain_timeout; });
  raw_peer peer(fixture.server->address());
  peer.handshake();
  auto message = bench_request(1, 11);
  message.payload().initAs<lab::zero_copy::Bench::BulkParams>().setBytes(response_bytes);
  peer.send(message);
  REQUIRE(eventually([&] { return fixture.max_queued_bytes() > response_bytes / 2; }));
  auto stopped = std::async(std::launch::async, [&] { return fixture.server->stop(); });
  if (drain_timeout < 1s) {
    CHECK(stopped.get() == 1);
    return;
  }
  CHECK(stopped.wait_for(500ms) == std::future_status::timeout);
  auto response = peer.receive_message();
  while (response && response->kind() != wire::frame_kind::reply) response = peer.receive_message();
  REQUIRE(response);
  CHECK(response->bytes() > response_bytes);
  CHECK(stopped.get() == 0);
}

TEST_CASE("the memory for partial frames is bounded across all connections" * doctest::test_suite("slow")) {
  server_fixture fixture([](auto& options) {
    options.max_memory_bytes = 12u << 20;
    tune(options).server.max_peer_bytes = 224u << 20;
  });
  std::vector<std::unique_ptr<raw_peer>> peers;
  const bytes partial_body((1u << 20) + 8);
  for (int i = 0; i < 8; ++i) {
    peers.push_back(std::make_unique<raw_peer>(fixture.server->address()));
    auto& peer = *peers.back();
    peer.handshake();
    // Announce a frame of 8 MiB, but send only its start.
    peer.send(test::frame_header(1u << 20));
    peer.send(partial_body);
  }
  const auto closed = [&] { return fixture.counter("connections_closed"); };
  // The first connections use up the memory limit for partial frames. The server closes them one by one,
  // because they keep the other connections from making progress.
  CHECK(eventually([&] { return closed() >= 4; }));
  CHECK(fixture.is_serving());
}

TEST_CASE("handlers pause while a caller does not read and resume without losing a response") {
  constexpr std::uint64_t calls = 200;
  server_fixture fixture([](auto& options) { tune(options).server.max_peer_bytes = 8u << 20; });
  raw_peer peer(fixture.server->address());
  peer.handshake();
  bytes batch;
  for (std::uint64_t i = 1; i <= calls; ++i) {
    auto message = bench_request(i, 11);
    message.payload().initAs<lab::zero_copy::Bench::BulkParams>().setBytes(512u << 10);
    message.header.remaining_micros = 200'000'000;  // An emulator needs 20 s to encrypt the responses.
    wire::append_frame(batch, message);
  }
  REQUIRE(peer.send(batch));
  REQUIRE(eventually([&] { return fixture.max_queued_bytes() > 1u << 20; }));
  // The server still responds to another caller, whose call is queued behind all 200 requests.
  CHECK(fixture.is_serving());
  CHECK(fixture.bench_state->executed < 100);
  for (std::uint64_t i = 0; i < calls; ++i) {
    const auto response = peer.receive_message();
    REQUIRE(response);
    CHECK_FALSE(wire::read_reply(*response).value().failed);
  }
}

TEST_CASE("large responses count against their caller's memory budget until it drops them") {
  bool is_local = false;
  SUBCASE("from another node") {}
  SUBCASE("from the same node") { is_local = true; }
  server_fixture fixture([&](auto& options) { options.max_memory_bytes = is_local ? 8u << 20 : 0; });
  auto options = lab::options_of("small", {lab::address_of(*fixture.server)});
  options.max_memory_bytes = 4u << 20;
  node other(options);
  auto& caller = is_local ? *fixture.server : other;
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 1; }));
  const auto fetch = [bench = caller.client<lab::zero_copy::Bench>()](std::uint32_t size) {
    return bench.bulk([&](auto params) { params.setBytes(size); }).timeout(20s).result().wait();
  };
  {
    const auto held = fetch(3u << 20), excess = fetch(3u << 20);
    REQUIRE(held);
    REQUIRE_FALSE(excess);
    CHECK(excess.error().message.find("max_memory_bytes") != std::string::npos);
    CHECK(excess.error().may_have_executed);
    CHECK(fetch(10));
  }
  CHECK(eventually([&] { return bool(fetch(3u << 20)); }));
}

TEST_CASE("a node does not start with a memory budget that lacks its unit") {
  auto options = lab::options_of("small");
  options.max_memory_bytes = 512;
  CHECK_THROWS_WITH(node{options}, doctest::Contains("max_memory_bytes is 512"));
}
