// Tests of `connection` over real local sockets: framing, chunking, backpressure and closing.
#include <string>
#include <vector>

#include <unistd.h>

#include "core/net/loop_fixture.hpp"

namespace troupe::net {

TEST_CASE("frames of all sizes arrive intact and in order despite partial writes") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  const std::vector<std::size_t> sizes = {1, 100, 40'000, 7, 300'000, 3, 2'000'000, 50'000, 9};
  fixture.on_loop([&] {
    for (std::size_t i = 0; i < sizes.size(); ++i)
      CHECK(send_bytes(*pair.a, sizes[i], static_cast<std::uint8_t>(i + 1)) ==
            connection::send_result::queued);
  });
  REQUIRE(fixture.eventually([&] { return pair.b_events.received.size() == sizes.size(); }));
  for (std::size_t i = 0; i < sizes.size(); ++i)
    CHECK(item_size(pair.b_events.received[i], static_cast<std::uint8_t>(i + 1)) ==
          static_cast<long>(sizes[i]));
  CHECK(fixture.on_loop([&] { return pair.a->queued_bytes(); }) == 0);
  CHECK(fixture.on_loop([&] { return pair.a->sent_bytes() == pair.b->received_bytes(); }));
}

TEST_CASE("a new kind of frame goes only to a peer that has announced it") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  const wire::outgoing_message message(wire::common_header{wire::frame_kind{wire::known_frame_kinds}});
  fixture.on_loop([&] {
    CHECK(pair.a->send(message, connection::when_full::append) == connection::send_result::unsupported);
    CHECK(pair.a->send_chunked(message, nullptr, 1) == connection::send_result::unsupported);
    CHECK(pair.a->queued_bytes() == 0);
    pair.a->complete_handshake(wire::known_frame_kinds + 1);
    CHECK(pair.a->send(message, connection::when_full::append) == connection::send_result::queued);
  });
  CHECK(fixture.eventually([&] { return pair.b_events.received.size() == 1; }));
}

TEST_CASE("frames that are written in place arrive intact and in order if the reader is slow") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  REQUIRE(fixture.eventually([&] { return pair.a_events.opened == 1 && pair.b_events.opened == 1; }));
  check_large_frames_with_slow_reader(pair);
}

TEST_CASE("a message with many segments that is too large to be copied arrives intact") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  fixture.on_loop([&] {
    wire::test::forged_request request({}, 1, wire::test::fixed_segments(512));
    auto metadata = request.payload().initAs<wire::idl::RequestExtension>().initMetadata(6000);
    for (capnp::uint i = 0; i < metadata.size(); ++i) {
      metadata[i].setKey("key-" + std::to_string(i));
      metadata[i].setValue(std::string(i % 90, 'v'));
    }
    CHECK(request.message().payload().size() > 64);
    CHECK(pair.a->send(request, connection::when_full::reject) == connection::send_result::queued);
  });
  REQUIRE(fixture.eventually([&] { return pair.b_events.received.size() == 1; }));
  const wire::message opened(pair.b_events.received[0], {});
  const auto metadata = opened.payload().getAs<wire::idl::RequestExtension>().getMetadata();
  REQUIRE(metadata.size() == 6000);
  CHECK(metadata[5999].getKey() == "key-5999");
  CHECK(metadata[89].getValue().size() == 89);
}

TEST_CASE("a connection rejects frames above the high watermark and accepts them below the low one") {
  loop_fixture fixture;
  const connection_limits limits{{.high_watermark = 1u << 20, .low_watermark = 256u << 10}};
  connection_pair pair(fixture, limits);
  fixture.on_loop([&] { pair.b->pause_reading(); });
  int accepted = 0;
  fixture.on_loop([&] {
    while (accepted < 10'000 && send_bytes(*pair.a, 8000, 1) == connection::send_result::queued) ++accepted;
  });
  CHECK(accepted < 1000);
  CHECK(fixture.on_loop([&] { return pair.a->is_congested(); }));
  CHECK(pair.a_events.congestion_changes == std::vector{true});
  const auto queued = fixture.on_loop([&] { return pair.a->queued_bytes(); });
  CHECK(queued > limits.high_watermark);
  CHECK(queued < limits.high_watermark + 9000);
  // `when_full::append` queues a frame even though the connection is congested.
  CHECK(fixture.on_loop([&] { return send_bytes(*pair.a, 8000, 1, connection::when_full::append); }) ==
        connection::send_result::queued);
  fixture.on_loop([&] { pair.b->resume_reading(); });
  REQUIRE(fixture.eventually([&] { return !pair.a->is_congested(); }));
  CHECK(pair.a_events.congestion_changes == std::vector{true, false});
  REQUIRE(fixture.eventually(
      [&] { return pair.b_events.received.size() == static_cast<std::size_t>(accepted) + 1; }));
  CHECK(fixture.on_loop([&] { return send_bytes(*pair.a, 8000, 1); }) == connection::send_result::queued);
}

TEST_CASE("a burst above the high watermark causes no congestion if the peer keeps up") {
  loop_fixture fixture;
  const connection_limits limits{{.high_watermark = 64u << 10, .low_watermark = 16u << 10}};
  connection_pair pair(fixture, limits);
  fixture.on_loop([&] {
    // The total exceeds the high watermark, but fits into the kernel's socket buffer.
    for (int i = 0; i < 12; ++i) REQUIRE(send_bytes(*pair.a, 8000, 1) == connection::send_result::queued);
  });
  CHECK(pair.a_events.congestion_changes.empty());
  REQUIRE(fixture.eventually([&] { return pair.b_events.received.size() == 12; }));
}

TEST_CASE("a small message overtakes a large one in both directions") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  const auto large_message = std::make_shared<test_item>(16'000'000, 7);
  fixture.on_loop([&] {
    CHECK(connection::needs_chunking(large_message->message().words()));
    for (auto* conn : {pair.a.get(), pair.b.get()}) {
      CHECK(conn->send_chunked(*large_message, large_message, 1) == connection::send_result::queued);
      (void)send_bytes(*conn, 10, 1);
    }
  });
  for (auto* events : {&pair.a_events, &pair.b_events}) {
    REQUIRE(fixture.eventually([&] { return events->received.size() == 2; }));
    CHECK(item_size(events->received[0], 1) == 10);
    CHECK(item_size(events->received[1], 7) == 16'000'000);
    CHECK(events->congestion_changes.empty());
  }
  CHECK(fixture.on_loop([&] { return large_message.use_count(); }) == 1);
}

TEST_CASE("large responses congest an accepted connection until the backlog is below half the limit") {
  loop_fixture fixture;
  connection_pair pair(fixture, {{.chunked_high_watermark = 8u << 20}});
  const auto response = std::make_shared<test_item>(1'000'000, 7);
  fixture.on_loop([&] {
    pair.b->pause_reading();
    for (std::uint64_t tag = 0; tag < 12; ++tag)
      CHECK(pair.a->send_chunked(*response, response, tag) == connection::send_result::queued);
  });
  REQUIRE(fixture.eventually([&] { return pair.a_events.congestion_changes == std::vector{true}; }));
  // Drop the last eight responses, as if the peer had cancelled their requests.
  fixture.on_loop([&] {
    for (std::uint64_t tag = 4; tag < 12; ++tag) CHECK(pair.a->cancel_chunked(tag));
    CHECK_FALSE(pair.a->cancel_chunked(11));
  });
  CHECK(pair.a_events.congestion_changes == std::vector{true, false});
  fixture.on_loop([&] { pair.b->resume_reading(); });
  REQUIRE(fixture.eventually([&] { return pair.b_events.received.size() == 4; }));
}

TEST_CASE("a connection can be closed while it delivers frames") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  pair.b_events.on_frame = [](connection& conn) { conn.close("enough"); };
  fixture.on_loop([&] {
    (void)send_bytes(*pair.a, 50, 1);
    (void)send_bytes(*pair.a, 50, 2);
  });
  REQUIRE(fixture.eventually([&] { return pair.b_events.closed; }));
  CHECK(pair.b_events.close_reason == "enough");
  CHECK(fixture.on_loop([&] { return pair.b->state() == connection::phase::closed; }));
  CHECK(fixture.on_loop([&] { return send_bytes(*pair.b, 10, 1); }) == connection::send_result::closed);
  CHECK_FALSE(pair.a_events.closed);
  fixture.on_loop([&] { fixture.loop().dispose(std::move(pair.b)); });
  REQUIRE(fixture.eventually([&] { return pair.a_events.closed; }));
  CHECK(pair.a_events.close_reason.find("closed") != std::string::npos);
}

TEST_CASE("a connection whose peer is gone closes only once even during a large write") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  fixture.on_loop([&] {
    pair.b->close("gone");
    fixture.loop().dispose(std::move(pair.b));
  });
  REQUIRE(fixture.eventually([&] { return pair.a_events.closed; }));
  auto [local_fd, remote_fd] = connected_pair();
  pair.b = connector(fixture.loop(), {}).adopt(std::move(local_fd), {}, pair.b_events);
  remote_fd = owned_fd();
  pair.b_events = {};
  fixture.on_loop([&] {
    // With reading paused, only the write inside `send` can detect that the peer has closed the socket.
    pair.b->start();
    pair.b->pause_reading();
    (void)send_bytes(*pair.b, 9'000'000, 1);
    CHECK(pair.b_events.closed);
    (void)send_bytes(*pair.b, 9'000'000, 1);
  });
  CHECK(pair.b_events.events_after_close == 0);
  CHECK(pair.b_events.congestion_changes.empty());
}

TEST_CASE("connections that start together open in batches and a closed one is skipped") {
  loop_fixture fixture;
  const connector factory(fixture.loop(), {});
  constexpr std::size_t count = 40;
  std::vector<owned_fd> remote_fds;
  std::vector<connection_recorder> recorders(count);
  std::vector<std::unique_ptr<connection>> connections;
  const auto count_opened = [&] {
    return std::count_if(recorders.begin(), recorders.end(),
                         [](const auto& recorder) { return recorder.opened == 1; });
  };
  const auto opened_immediately = fixture.on_loop([&] {
    for (auto& recorder : recorders) {
      auto [local_fd, remote_fd] = connected_pair();
      connections.push_back(factory.adopt(std::move(local_fd), {}, recorder));
      remote_fds.push_back(std::move(remote_fd));
      connections.back()->start();
    }
    connections.back()->close("closed before it opened");
    fixture.loop().dispose(std::move(connections.back()));
    connections.pop_back();
    return count_opened();
  });
  CHECK(opened_immediately < 10);
  CHECK(fixture.eventually([&] { return count_opened() == count - 1; }));
  CHECK(recorders.back().opened == 0);
  fixture.on_loop([&] {
    for (auto& conn : connections) {
      conn->close("the test is over");
      fixture.loop().dispose(std::move(conn));
    }
  });
  fixture.on_loop([] {});
}

TEST_CASE("a large message is sent although small ones keep the connection saturated") {
  loop_fixture fixture;
  connection_pair pair(fixture);
  REQUIRE(fixture.eventually([&] { return pair.a_events.opened == 1 && pair.b_events.opened == 1; }));
  const auto large = std::make_shared<test_item>(300'000, 2);
  const auto& received = pair.b_events.received;
  constexpr std::size_t max_frames = 1000;
  std::size_t large_position = 0;
  fixture.on_loop([&] {
    for (int i = 0; i < 200; ++i) (void)send_bytes(*pair.a, 10'000, 1);
    (void)pair.a->send_chunked(*large, large, 1);
    pair.b_events.on_frame = [&](connection&) {
      if (item_size(received.back(), 2) == 300'000) large_position = received.size();
      if (large_position == 0 && received.size() < max_frames) (void)send_bytes(*pair.a, 10'000, 1);
    };
  });
  CHECK(fixture.eventually([&] { return large_position > 0; }));
  fixture.on_loop([&] { pair.b_events.on_frame = nullptr; });
  CHECK(large_position < max_frames);
}

TEST_CASE("an HTTP request gets an HTTP error response and the close reason mentions HTTP") {
  loop_fixture fixture;
  auto [local_fd, remote_fd] = connected_pair();
  connection_recorder events;
  auto conn = connector(fixture.loop(), {}).adopt(std::move(local_fd), {}, events);
  fixture.on_loop([&] { conn->start(); });
  REQUIRE(::write(remote_fd.get(), "GET / HTTP/1.1\r\n", 16) == 16);
  REQUIRE(fixture.eventually([&] { return events.closed; }));
  CHECK(events.close_reason == "the peer does not use Troupe's protocol (it sent an HTTP request)");
  CHECK(conn->failed_to_open());
  std::string response(400, ' ');
  const auto bytes_read = ::read(remote_fd.get(), response.data(), response.size());
  REQUIRE(bytes_read > 0);
  CHECK(response.starts_with("HTTP/1.1 400 "));
  fixture.on_loop([&] { fixture.loop().dispose(std::move(conn)); });
  fixture.on_loop([] {});
}

}  // namespace troupe::net
