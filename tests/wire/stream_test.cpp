// Items and credits, as the other side reads them.
#include <cstddef>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "wire/frames.hpp"

using namespace troupe;
using namespace troupe::wire::test;

TEST_CASE("an item says which attempt it is of, and holds anything") {
  wire::item_envelope item(attempt_id{7});
  item.content().setAs<capnp::Text>("now");
  const auto message = arrived(item.message());
  REQUIRE(message->kind() == wire::frame_kind::item);
  const auto said = wire::read_item(*message);
  REQUIRE(said);
  CHECK(said->of == attempt_id{7});
  CHECK(said->content.getAs<capnp::Text>() == "now");
}

TEST_CASE("a long item is built in its frame, where its length was foreseen") {
  for (const std::size_t foreseen : {0, 100, 1100, 2000, 5000}) {
    CAPTURE(foreseen);
    wire::item_envelope item(attempt_id{7}, foreseen);
    auto bytes = item.content().initAs<capnp::Data>(10'000);
    bytes[9999] = 'x';
    const auto words = wire::message_words(item.message());
    auto frame = item.take_frame();
    CHECK(frame.empty() == (foreseen < 1300));
    if (frame.empty()) continue;
    CHECK(frame.size() == wire::header_bytes + words * sizeof(capnp::word));
    const auto read = wire::open(wire::frames_in(frame).at(0), {});
    REQUIRE(read);
    const auto said = wire::read_item(**read);
    CHECK(said->of == attempt_id{7});
    CHECK(said->content.getAs<capnp::Data>()[9999] == 'x');
  }
}

TEST_CASE("a credit says how much was read") {
  const auto message = arrived_as(wire::credit{attempt_id{7}, 4096});
  REQUIRE(message->kind() == wire::frame_kind::credit);
  const auto said = wire::read_credit(*message);
  REQUIRE(said);
  CHECK(said->of == attempt_id{7});
  CHECK(said->bytes == 4096);
}

TEST_CASE("a reply says whether it opens a stream, and with what credit") {
  for (const bool opens : {false, true}) {
    wire::reply_envelope reply;
    if (opens) reply.open_stream(1000);
    const auto message = arrived(reply.message());
    const auto said = wire::read_reply(*message);
    CHECK(said->opens == opens);
    CHECK(said->stream_credit ==
          (opens ? 1000 : streaming::stream_window::first));  // as of releases that say nothing
  }
}

TEST_CASE("a sync's message travels in one segment, however long it is") {
  for (const std::size_t size : {0, 1, 8, 1000, 256 << 10}) {
    CAPTURE(size);
    std::vector<std::byte> bytes(size);
    for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<std::byte>(i * 7);
    wire::sync_frame frame(bytes);
    capnp::MessageBuilder& message = frame;
    CHECK(message.getSegmentsForOutput().size() == 1);
    const auto read = arrived(message);
    REQUIRE(read->kind() == wire::frame_kind::item);
    const auto heard = wire::read_sync(*read);
    REQUIRE(heard);
    CHECK(std::vector(heard->begin(), heard->end()) == bytes);
  }
}

TEST_CASE("an item of a call is no sync's message, and neither is nonsense") {
  wire::item_envelope item(attempt_id{7});
  item.content().setAs<capnp::Text>("now");
  CHECK_FALSE(wire::read_sync(*arrived(item.message())));
  wire::item_envelope other(attempt_id{0});
  (void)other.content().initAs<wire::idl::Credit>();
  CHECK_FALSE(wire::read_sync(*arrived(other.message())));
}
