// Message validation: a message that expands beyond its size is found, and every other one reads without
// limit.
#include <cstdint>
#include <cstring>
#include <string>
#include <vector>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include <troupe/base/random.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/stream.hpp>
#include <troupe/detail/wire/validation.hpp>

#include "wire/aliasing.hpp"
#include "wire/frames.hpp"

using namespace troupe;
using wire::message_defect;

namespace {

using text_list = capnp::List<capnp::Text>;

/// Reads everything as a generic copy would, but through the traversal limit.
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

/// Has every kind of pointer if the segments are small.
void fill_varied(capnp::MessageBuilder& message) {
  auto request = message.initRoot<wire::idl::Frame>().initRequest();
  request.setService("shop.Cart");
  for (auto entry : request.initMetadata(3)) entry.setKey("a key of several words");
  auto fields = request.getParams().initAsAnyStruct(1, 5).getPointerSection();
  fields[0].initAs<text_list>(4).set(1, "text");
  fields[1].initAs<capnp::List<bool>>(70);
  fields[2].initAs<capnp::List<capnp::Void>>(100);
  fields[3].initAsAnyStruct(0, 0);
  auto orphan = message.getOrphanage().newOrphan<capnp::Data>(256);
  fields[4].adopt(std::move(orphan));
}

}  // namespace

TEST_CASE("what Cap'n Proto builds is valid, however it is divided into segments") {
  for (const capnp::uint words : {1u, 3u, 8u, 32u, 1024u}) {
    capnp::MallocMessageBuilder message(words, capnp::AllocationStrategy::FIXED_SIZE);
    fill_varied(message);
    CHECK(wire::test::arrived(message)->defect() == message_defect::none);
  }
}

TEST_CASE("a list of 200,000 texts can be fetched again for each of its elements") {
  constexpr capnp::uint count = 200'000;
  const auto message = wire::test::forged([](auto frame) {
    auto texts = frame.initRequest().getParams().template initAs<text_list>(count);
    for (capnp::uint i = 0; i < count; ++i) texts.set(i, "x");
  });
  const auto params = wire::head_of(*message).params;
  std::size_t bytes = 0;
  for (capnp::uint i = 0; i < count; ++i) bytes += params.getAs<text_list>()[i].size();
  CHECK(bytes == count);
}

TEST_CASE("aliased pointers are a defect, and the message cannot be copied") {
  capnp::MallocMessageBuilder builder(8192);
  wire::test::fill_aliased(builder.initRoot<wire::idl::Frame>().initItem().getContent());
  const auto message = wire::test::arrived(builder);
  CHECK(message->defect() == message_defect::aliased);
  const auto item = wire::read_item(*message);
  REQUIRE(item);
  capnp::MallocMessageBuilder copy;
  const auto copied =
      wire::catching_kj("an item", [&] { copy.getRoot<capnp::AnyPointer>().set(item->content); });
  REQUIRE_FALSE(copied);
  CHECK(copied.error().message.find("aliased pointers") != std::string::npos);
}

TEST_CASE("a reply with aliased results is the failure of its own call") {
  capnp::MallocMessageBuilder builder(8192);
  auto built = builder.initRoot<wire::idl::Frame>().initReply();
  built.setAttemptId(7);
  wire::test::fill_aliased(built.getResults());
  const auto reply = wire::read_reply(*wire::test::arrived(builder));
  REQUIRE(reply);
  CHECK(reply->attempt.value == 7);
  REQUIRE(reply->failed);
  CHECK(reply->failed->code == code::data_loss);
}

TEST_CASE("zero-sized list elements are limited by the size of the message") {
  for (const capnp::uint count : {4'000u, 1'000'000u}) {
    const auto expected =
        count <= wire::free_empty_elements ? message_defect::none : message_defect::empty_elements;
    const auto voids = wire::test::forged([&](auto frame) {
      frame.initRequest().getParams().template initAs<capnp::List<capnp::Void>>(count);
    });
    CHECK(voids->defect() == expected);
    const auto structs = wire::test::forged(
        [&](auto frame) { frame.initRequest().getParams().initAsListOfAnyStruct(0, 0, count); });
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
    const auto frame = wire::copy_to_frame(builder);
    capnp::FlatArrayMessageReader reader(kj::arrayPtr(frame.words.data(), frame.words.size()),
                                         {.nestingLimit = max_nesting_depth});
    const auto reached = wire::catching_kj("texts", [&] {
      auto read = reader.getRoot<capnp::AnyPointer>();
      for (int i = 0; i < depth; ++i) read = read.getAs<capnp::AnyStruct>().getPointerSection()[0];
      (void)read.getAs<text_list>()[1];
    });
    CAPTURE(depth);
    CHECK((wire::validate(frame.words, max_nesting_depth) == message_defect::aliased) ==
          static_cast<bool>(reached));
  }
}

TEST_CASE("a message with too many segments is rejected before they are indexed") {
  const std::vector<std::uint64_t> table(4096, 0);
  auto frame = wire::frame{nullptr, {reinterpret_cast<const capnp::word*>(table.data()), table.size()}};
  const auto opened = wire::open(wire::test::altered(frame, 0, wire::segments_max), {});
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message.find("too many segments") != std::string::npos);
}

TEST_CASE("Cap'n Proto's own traversal limit agrees with validation about mutated messages") {
  random_source random(5);
  int valid = 0, aliased = 0;
  for (int round = 0; round < 6000; ++round) {
    capnp::MallocMessageBuilder builder(round % 2 == 0 ? 8 : 1024, capnp::AllocationStrategy::FIXED_SIZE);
    fill_varied(builder);
    auto frame = wire::copy_to_frame(builder);
    const auto size = static_cast<std::uint32_t>(frame.words.size());
    const auto place = random.below(size);
    std::uint64_t word = 0;
    std::memcpy(&word, &frame.words[round % 3 == 0 ? random.below(size) : place], sizeof word);
    frame = wire::test::altered(frame, place, word ^ (std::uint64_t{1} << random.below(64)));
    auto defect = message_defect::invalid_pointer;
    (void)wire::catching_kj("mutated", [&] { defect = wire::validate(frame.words, 64); });
    aliased += defect == message_defect::aliased ? 1 : 0;
    if (defect != message_defect::none) continue;
    ++valid;
    // Cap'n Proto counts a word for each zero-sized element. Looking up a pointer's type reads its landing
    // pad.
    const auto limit = std::uint64_t{size} * (3 + sizeof(capnp::word)) + wire::free_empty_elements;
    const auto read = wire::catching_kj("mutated", [&] {
      capnp::FlatArrayMessageReader reader(kj::arrayPtr(frame.words.data(), size), {limit, 64});
      traverse(reader.getRoot<capnp::AnyPointer>());
      CHECK(reader.getRoot<capnp::AnyPointer>().targetSize().wordCount <= size);
    });
    if (!read) CHECK(read.error().message.find("expands") == std::string::npos);
  }
  CHECK(valid > 1000);
  CHECK(aliased > 10);
}
