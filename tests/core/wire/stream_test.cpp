// Tests of encoding and decoding stream items, flow-control credits and sync messages.
#include "wire/stream.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

#include "core/wire/frames.hpp"
#include "wire/call.hpp"
#include "wire/streaming/flow_control.hpp"

using namespace troupe;
using namespace troupe::wire::test;

TEST_CASE("an item carries its attempt id and content of any type") {
  wire::item_envelope item(attempt_id{7});
  item.content().setAs<capnp::Text>("now");
  const auto message = round_trip(item.message());
  REQUIRE(message->kind() == wire::frame_kind::item);
  const auto decoded = wire::read_item(*message);
  REQUIRE(decoded);
  CHECK(decoded->attempt == attempt_id{7});
  CHECK(decoded->content.getAs<capnp::Text>() == "now");
}

TEST_CASE("a large item is built directly in its frame if its expected size is large enough") {
  for (const std::size_t expected_words : {0, 100, 1100, 2000, 5000}) {
    CAPTURE(expected_words);
    wire::item_envelope item(attempt_id{7}, expected_words);
    auto bytes = item.content().initAs<capnp::Data>(10'000);
    bytes[9999] = 'x';
    const auto words = item.message().words();
    auto frame = item.take_frame();
    CHECK(frame.empty() == (expected_words < 1300));
    if (frame.empty()) continue;
    CHECK(frame.size() == wire::header_bytes + words * sizeof(capnp::word));
    const auto opened = wire::open(wire::frames_in(frame).at(0), {});
    REQUIRE(opened);
    const auto decoded = wire::read_item(**opened);
    CHECK(decoded->attempt == attempt_id{7});
    CHECK(decoded->content.getAs<capnp::Data>()[9999] == 'x');
  }
}

TEST_CASE("a credit frame carries the attempt id and a byte count") {
  const auto message = round_trip_frame(wire::credit{attempt_id{7}, 4096});
  REQUIRE(message->kind() == wire::frame_kind::credit);
  const auto decoded = wire::read_credit(*message);
  CHECK(decoded.attempt == attempt_id{7});
  CHECK(decoded.bytes == 4096);
}

TEST_CASE("a reply indicates whether it opens a stream and carries the initial credit") {
  for (const bool opens : {false, true}) {
    wire::reply_envelope reply;
    if (opens) reply.open_stream(1000);
    const auto message = round_trip(reply.message());
    const auto decoded = wire::read_reply(*message);
    CHECK(decoded->opens_stream == opens);
    // A reply that sets no flow-control credit implies the default window size.
    CHECK(decoded->stream_credit == (opens ? 1000 : streaming::stream_window::default_initial_size));
  }
}

TEST_CASE("a sync message of any size survives a round trip") {
  for (const std::size_t size : {0, 1, 8, 1000, 256 << 10}) {
    CAPTURE(size);
    std::vector<std::byte> bytes(size);
    for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<std::byte>(i * 7);
    const auto opened = round_trip_frame(wire::sync_bytes{bytes});
    REQUIRE(opened->kind() == wire::frame_kind::sync);
    const auto decoded = wire::read_sync(*opened);
    CHECK(std::vector(decoded.begin(), decoded.end()) == bytes);
  }
}

TEST_CASE("a stream item is not a sync message, whatever its attempt id is") {
  for (const std::uint64_t id : {0, 7}) {
    wire::item_envelope item(attempt_id{id});
    item.content().initAs<capnp::Data>(8);
    CHECK(round_trip(item.message())->kind() == wire::frame_kind::item);
  }
}
