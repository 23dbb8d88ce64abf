// Tests of message validation against amplification attacks. Validation must detect a message that expands
// beyond its wire size when it is read. Every other message must be safe to read without Cap'n Proto's
// traversal limit.
#include "wire/validation.hpp"

#include <cstdint>
#include <cstring>
#include <string>
#include <vector>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "core/wire/aliasing.hpp"
#include "core/wire/frames.hpp"
#include "wire/call.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using wire::message_defect;

namespace {

using text_list = capnp::List<capnp::Text>;

/// Visits every object reachable from `pointer`, as a deep copy would, so that each one counts against Cap'n
/// Proto's traversal limit.
void traverse(capnp::AnyPointer::Reader pointer) {
  if (pointer.isStruct()) {
    for (const auto child : pointer.getAs<capnp::AnyStruct>().getPointerSection()) traverse(child);
  } else if (pointer.isList()) {
    const auto list = pointer.getAs<capnp::AnyList>();
    if (list.getElementSize() < capnp::ElementSize::POINTER) return;
    for (auto element : list.as<capnp::List<capnp::AnyStruct>>())
      for (const auto child : element.getPointerSection()) traverse(child);
  }
}

/// Builds a message that contains every kind of Cap'n Proto pointer. Far (cross-segment) pointers occur only
/// if `message` uses small segments.
void fill_varied(capnp::MessageBuilder& message) {
  auto root = message.getRoot<capnp::AnyPointer>().initAsAnyStruct(8, 3).getPointerSection();
  root[0].setAs<capnp::Text>("shop.Cart");
  for (auto entry : root[1].initAs<capnp::List<wire::idl::Entry>>(3)) entry.setKey("a key of several words");
  auto fields = root[2].initAsAnyStruct(1, 5).getPointerSection();
  fields[0].initAs<text_list>(4).set(1, "text");
  fields[1].initAs<capnp::List<bool>>(70);
  fields[2].initAs<capnp::List<capnp::Void>>(100);
  fields[3].initAsAnyStruct(0, 0);
  auto orphan = message.getOrphanage().newOrphan<capnp::Data>(256);
  fields[4].adopt(std::move(orphan));
}

wire::outgoing_message item_with_payload(capnp::MessageBuilder& payload) {
  return wire::outgoing_message(wire::common_header{wire::frame_kind::item}, {}, {},
                                payload.getSegmentsForOutput());
}

/// Returns `message` in Cap'n Proto's stream framing, without a header.
wire::frame flatten(capnp::MessageBuilder& message) {
  auto flat = wire::copy_to_frame(item_with_payload(message));
  flat.words = flat.words.subspan(sizeof(wire::common_header) / sizeof(capnp::word));
  return flat;
}

}  // namespace

TEST_CASE("a message built by Cap'n Proto is valid for any segment size") {
  for (const capnp::uint words : {1u, 3u, 8u, 32u, 1024u}) {
    capnp::MallocMessageBuilder message(words, capnp::AllocationStrategy::FIXED_SIZE);
    fill_varied(message);
    CHECK(wire::test::round_trip(item_with_payload(message))->defect() == message_defect::none);
  }
}

TEST_CASE("a large list can be fetched once per element without reaching a traversal limit") {
  constexpr capnp::uint count = 200'000;
  const auto message = wire::test::forge_message(wire::request_header{}, [](auto params) {
    auto texts = params.template initAs<text_list>(count);
    for (capnp::uint i = 0; i < count; ++i) texts.set(i, "x");
  });
  const auto received = wire::read_request_head(*message).params;
  std::size_t bytes = 0;
  for (capnp::uint i = 0; i < count; ++i) bytes += received.getAs<text_list>()[i].size();
  CHECK(bytes == count);
}

TEST_CASE("a message with aliased pointers is flagged and cannot be copied") {
  capnp::MallocMessageBuilder builder(8192);
  wire::test::fill_aliased(builder.getRoot<capnp::AnyPointer>());
  const auto message = wire::test::round_trip(item_with_payload(builder));
  CHECK(message->defect() == message_defect::aliased);
  const auto item = wire::read_item(*message);
  REQUIRE(item);
  capnp::MallocMessageBuilder copy;
  const auto copied =
      wire::catch_kj_errors("an item", [&] { copy.getRoot<capnp::AnyPointer>().set(item->content); });
  REQUIRE_FALSE(copied);
  CHECK(copied.error().message.find("aliased pointers") != std::string::npos);
}

TEST_CASE("a reply with aliased results fails only its own call") {
  wire::test::forged_message<wire::reply_header> forged({}, {.first_words = 8192});
  forged.header.common.id = 7;
  wire::test::fill_aliased(forged.payload());
  const auto reply = wire::read_reply(*wire::test::round_trip(forged));
  REQUIRE(reply);
  CHECK(reply->attempt.value == 7);
  REQUIRE(reply->failed);
  CHECK(reply->failed->code == code::data_loss);
}

TEST_CASE("zero-sized list elements are limited by the size of the message") {
  for (const capnp::uint count : {4'000u, 1'000'000u}) {
    const auto expected =
        count <= wire::base_empty_element_budget ? message_defect::none : message_defect::empty_elements;
    const auto voids = wire::test::forge_message(wire::request_header{}, [&](auto params) {
      params.template initAs<capnp::List<capnp::Void>>(count);
    });
    CHECK(voids->defect() == expected);
    const auto structs = wire::test::forge_message(
        wire::request_header{}, [&](auto params) { params.initAsListOfAnyStruct(0, 0, count); });
    CHECK(structs->defect() == expected);
  }
}

TEST_CASE("aliasing is found at every depth that a reader can reach") {
  constexpr int max_nesting_depth = 8;
  for (int depth = 0; depth < 2 * max_nesting_depth; ++depth) {
    capnp::MallocMessageBuilder builder(8192);
    auto pointer = builder.getRoot<capnp::AnyPointer>();
    for (int i = 0; i < depth; ++i) pointer = pointer.initAsAnyStruct(0, 1).getPointerSection()[0];
    wire::test::fill_aliased(pointer);
    const auto frame = flatten(builder);
    capnp::FlatArrayMessageReader reader(kj::arrayPtr(frame.words.data(), frame.words.size()),
                                         {.nestingLimit = max_nesting_depth});
    const auto reached = wire::catch_kj_errors("texts", [&] {
      auto cursor = reader.getRoot<capnp::AnyPointer>();
      for (int i = 0; i < depth; ++i) cursor = cursor.getAs<capnp::AnyStruct>().getPointerSection()[0];
      (void)cursor.getAs<text_list>()[1];
    });
    CAPTURE(depth);
    CHECK((wire::validate(frame.words, max_nesting_depth) == message_defect::aliased) ==
          static_cast<bool>(reached));
  }
}

TEST_CASE("a message with too many segments is rejected before the segments are indexed") {
  wire::test::forged_message<wire::common_header> forged({wire::frame_kind::item});
  forged.payload().initAs<capnp::Data>(32'000);
  // Word 2 is the start of the payload's segment table.
  const auto opened =
      wire::open(wire::test::replace_word(wire::copy_to_frame(forged), 2, wire::max_segments), {});
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message.find("too many segments") != std::string::npos);
}

TEST_CASE("a mutated message that passes validation stays within Cap'n Proto's traversal limit") {
  random_source random(5);
  int valid = 0, aliased = 0;
  for (int round = 0; round < 6000; ++round) {
    capnp::MallocMessageBuilder builder(round % 2 == 0 ? 8 : 1024, capnp::AllocationStrategy::FIXED_SIZE);
    fill_varied(builder);
    auto frame = flatten(builder);
    const auto size = static_cast<std::uint32_t>(frame.words.size());
    const auto index = random.below(size);
    std::uint64_t word = 0;
    std::memcpy(&word, &frame.words[round % 3 == 0 ? random.below(size) : index], sizeof word);
    frame = wire::test::replace_word(frame, index, word ^ (std::uint64_t{1} << random.below(64)));
    auto defect = message_defect::invalid_pointer;
    (void)wire::catch_kj_errors("mutated", [&] { defect = wire::validate(frame.words, 64); });
    aliased += defect == message_defect::aliased ? 1 : 0;
    if (defect != message_defect::none) continue;
    ++valid;
    // The traversal limit must exceed the message size for two reasons. Cap'n Proto charges one word for each
    // zero-sized list element. It also charges for a far (cross-segment) pointer's landing pad each time the
    // pointer's type is queried.
    const auto limit = std::uint64_t{size} * (3 + sizeof(capnp::word)) + wire::base_empty_element_budget;
    const auto status = wire::catch_kj_errors("mutated", [&] {
      capnp::FlatArrayMessageReader reader(kj::arrayPtr(frame.words.data(), size), {limit, 64});
      traverse(reader.getRoot<capnp::AnyPointer>());
      CHECK(reader.getRoot<capnp::AnyPointer>().targetSize().wordCount <= size);
    });
    if (!status) CHECK(status.error().message.find("expands") == std::string::npos);
  }
  CHECK(valid > 1000);
  CHECK(aliased > 10);
}
