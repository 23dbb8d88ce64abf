// What greedy peers may cost a node: memory that has a bound. Raw sockets against a real node.
#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "node/stranger_fixture.hpp"

using namespace troupe;
using lab::eventually;
using test::bytes;
using test::fortress;
using test::raw_peer;
using test::request_in;

TEST_CASE("a caller that never reads its answers is not read from either, and costs a bounded amount") {
  constexpr std::size_t high_watermark = 1u << 20;
  constexpr std::size_t answer_bytes = 200'000;
  constexpr std::size_t in_flight = 16;
  fortress under([](auto& options) {
    options.connections.high_watermark = high_watermark;
    options.connections.low_watermark = high_watermark / 4;
  });
  raw_peer peer(under.server->address());
  peer.hello();
  std::atomic<bool> over{false};
  std::thread greedy([&] {
    for (std::uint64_t i = 1; i <= 2000 && !over; ++i) {
      capnp::MallocMessageBuilder message;
      request_in(message, i, 11).getParams().initAs<lab::Bench::BulkParams>().setBytes(answer_bytes);
      bytes out;
      wire::append_frame(out, message);
      // In portions, as the kernel would take hundreds at once before anybody says no.
      if (!peer.send(out)) return;
      if (i % in_flight == 0) std::this_thread::sleep_for(20ms);
    }
  });
  REQUIRE(eventually([&] { return under.queued() > high_watermark; }));
  std::uint64_t most = 0;
  for (int i = 0; i < 100; ++i) {
    most = std::max(most, under.queued());
    std::this_thread::sleep_for(5ms);
  }
  CHECK(under.works());
  over = true;
  greedy.join();
  MESSAGE("at most " << most << " bytes were queued");
  // The mark, and the answers to what one reading turn brought: four reads of 64 KiB, 144 bytes a request.
  CHECK(most < high_watermark + 4 * (std::size_t{64} << 10) / 144 * (answer_bytes + 100));
  CHECK(under.told->executed < 2000);
}

TEST_CASE("a drain waits until a long answer has left for a caller that is slow to read, but not for ever") {
  constexpr std::size_t answer_bytes = 24u << 20;
  duration limit = 20s;
  SUBCASE("it reads in the end") {}
  SUBCASE("it never reads") { limit = 100ms; }
  fortress under([&](auto& options) { options.drain_timeout = limit; });
  raw_peer peer(under.server->address());
  peer.introduce();
  capnp::MallocMessageBuilder message;
  request_in(message, 1, 11).getParams().initAs<lab::Bench::BulkParams>().setBytes(answer_bytes);
  peer.send(message);
  REQUIRE(eventually([&] { return under.queued() > answer_bytes / 2; }));
  auto stopped = std::async(std::launch::async, [&] { return under.server->stop(); });
  if (limit < 1s) {
    CHECK(stopped.get() == 1);
    return;
  }
  CHECK(stopped.wait_for(500ms) == std::future_status::timeout);
  auto heard = peer.hear();
  while (heard && heard->kind() != wire::frame_kind::reply) heard = peer.hear();
  REQUIRE(heard);
  CHECK(heard->bytes() > answer_bytes);
  CHECK(stopped.get() == 0);
}

TEST_CASE("what is not whole yet costs a bounded amount of all links together") {
  fortress under([](auto& options) { options.server.max_request_bytes = 4u << 20; });
  std::vector<std::unique_ptr<raw_peer>> greedy;
  const bytes part((1u << 20) + 8);
  for (int i = 0; i < 8; ++i) {
    greedy.push_back(std::make_unique<raw_peer>(under.server->address()));
    auto& peer = *greedy.back();
    peer.introduce();
    // Of a frame of 8 MiB, of which no more comes.
    peer.send(test::header(1u << 20));
    peer.send(part);
  }
  const auto closed = [&] { return under.counter("connections_closed"); };
  // The first ones fill the limit. They are closed one by one, because the others wait for them.
  CHECK(eventually([&] { return closed() >= 4; }));
  CHECK(under.works());
}

TEST_CASE("handlers wait for a caller that does not read, and it gets every response once it does") {
  constexpr std::uint64_t calls = 200;
  fortress under([](auto& options) { options.server.max_peer_bytes = 8u << 20; });
  raw_peer peer(under.server->address());
  peer.introduce();
  bytes batch;
  for (std::uint64_t i = 1; i <= calls; ++i) {
    capnp::MallocMessageBuilder message;
    request_in(message, i, 11).getParams().initAs<lab::Bench::BulkParams>().setBytes(512u << 10);
    wire::append_frame(batch, message);
  }
  REQUIRE(peer.send(batch));
  REQUIRE(eventually([&] { return under.queued() > 1u << 20; }));
  CHECK(under.works());  // this call was queued behind all of the batch
  CHECK(under.told->executed < 100);
  for (std::uint64_t i = 0; i < calls; ++i) {
    const auto heard = peer.hear();
    REQUIRE(heard);
    CHECK_FALSE(wire::read_reply(*heard).value().failed);
  }
}
