// Tests of how `wire::open`, which parses a received frame, handles unknown frame kinds and malformed frames.
#include <cstdint>
#include <cstring>
#include <span>

#include <doctest/doctest.h>

#include <troupe/detail/wire/message.hpp>

#include "frames.hpp"

using namespace troupe;
using namespace troupe::wire;
using test::forge_message;
using test::replace_word;

TEST_CASE("a frame kind from a newer release is reported as unknown") {
  const auto ping = forge_message([](auto frame) { frame.setPing(7); });
  CHECK(ping->kind() == frame_kind::ping);
  capnp::MallocMessageBuilder builder;
  builder.initRoot<idl::Frame>().setPing(7);
  const auto frame = copy_to_frame(builder);
  // The frame kind is a union tag. Find the word that holds the tag for a ping, and replace it with a tag
  // that the schema does not define.
  int unknown = 0;
  for (std::size_t index = 0; index < frame.words.size(); ++index) {
    std::uint64_t word = 0;
    std::memcpy(&word, &frame.words[index], sizeof word);
    if (word != static_cast<std::uint64_t>(idl::Frame::PING)) continue;
    const auto opened = open(replace_word(frame, index, 4711), frame_limits{});
    REQUIRE(opened);
    unknown += (*opened)->kind() == frame_kind::unknown ? 1 : 0;
  }
  CHECK(unknown == 1);
}

TEST_CASE("a malformed frame is an error and not an exception") {
  capnp::MallocMessageBuilder builder;
  builder.initRoot<idl::Frame>().initHello().setName("node-1");
  const auto frame = copy_to_frame(builder);
  for (const std::uint64_t word : {std::uint64_t{0xffffffff}, ~std::uint64_t{0}}) {
    const auto status = open(replace_word(frame, 0, word), frame_limits{});  // Word 0 is the segment table.
    REQUIRE_FALSE(status);
    CHECK(status.error().code == code::invalid_argument);
    CHECK(status.error().message.find("malformed frame: ") == 0);
  }
  // Word 1 is the root pointer.
  CHECK_FALSE(open(replace_word(frame, 1, ~std::uint64_t{0}), frame_limits{}));
  const capnp::word no_words[1] = {};
  CHECK_FALSE(open({nullptr, std::span(no_words, 0)}, frame_limits{}));
}
