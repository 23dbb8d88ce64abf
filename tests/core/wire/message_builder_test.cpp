// Tests of `message_builder`. Its memory must be zeroed for every message size, even if that memory is
// reused. Also tests `size_hint`.
#include "wire/message_builder.hpp"

#include <algorithm>
#include <cstring>
#include <string>

#include <capnp/any.h>
#include <capnp/serialize.h>
#include <doctest/doctest.h>
#include <sys/resource.h>

#include <troupe/detail/sanitizers.hpp>
#include <troupe/values.hpp>

#include "wire/receive_buffer.hpp"

using namespace troupe;

namespace {

capnp::Data::Builder body_of(wire::message_builder& message, std::size_t bytes) {
  return message.initRoot<capnp::AnyPointer>().initAs<capnp::Data>(static_cast<capnp::uint>(bytes));
}

}  // namespace

TEST_CASE("results that a handler does not write are zero at every size") {
  for (const std::size_t bytes : {std::size_t{8}, std::size_t{100}, std::size_t{70'000}, std::size_t{3} << 20,
                                  std::size_t{5} << 20, (std::size_t{16} << 20) + 1}) {
    CAPTURE(bytes);
    for (int round = 0; round < 2; ++round) {
      wire::message_builder builder;
      auto body = body_of(builder, bytes);
      REQUIRE(body.size() == bytes);
      CHECK(std::all_of(body.begin(), body.end(), [](kj::byte value) { return value == 0; }));
      std::memset(body.begin(), 0xff, body.size());
    }
  }
}

TEST_CASE("a message with large strings and byte arrays contains nothing of earlier messages") {
  constexpr char secret = '\xa5';
  for (const std::size_t size : {1025, 2048, 5007, 70'000, 300'001})
    for (const char fill : {secret, 'x'}) {
      CAPTURE(size);
      // The later blobs get segments with free space, into which Cap'n Proto puts the unwritten fields.
      wire::message_builder builder;
      auto fields = builder.initRoot<capnp::AnyPointer>().initAsAnyStruct(0, 12).getPointerSection();
      const std::string text(fill == secret ? size : size - 1, fill);
      for (capnp::uint i = 0; i < fields.size(); i += 3) {
        detail::write_blob(fields[i], text);
        detail::write_blob(fields[i + 1], to_bytes(text));
        auto unwritten = fields[i + 2].initAs<capnp::Data>(static_cast<capnp::uint>(size));
        CHECK(std::ranges::count(unwritten, 0) == size);
        std::ranges::fill(unwritten, fill);
        CHECK(fields[i].asReader().getAs<capnp::Text>().cStr() == text);
      }
      if (fill != secret)
        for (const auto& segment : builder.segments())
          CHECK(std::ranges::count(segment.asChars(), secret) == 0);
    }
}

#if !TROUPE_HAS_ASAN && !TROUPE_HAS_TSAN  // The sanitizers replace malloc.
TEST_CASE("a series of large calls reuses its memory") {
  constexpr std::size_t bytes = 1 << 20;
  const auto count_page_faults_after = [](int calls) {
    for (int i = 0; i < calls; ++i) {
      const auto request = wire::allocate_receive_buffer(bytes / sizeof(capnp::word));
      const std::string params(bytes, 'x');
      CHECK((to_bytes(params) == to_bytes(params)));
    }
    rusage usage{};
    ::getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_minflt;
  };
  const auto warm_up_faults = count_page_faults_after(5);
  CHECK(count_page_faults_after(20) - warm_up_faults < 1000);  // One call writes 768 pages.
}
#endif

TEST_CASE("a message has no segment until it has a root, and a small message has one") {
  wire::message_builder builder;
  CHECK(builder.segments().size() == 0);
  body_of(builder, 64);
  CHECK(builder.segments().size() == 1);
}

TEST_CASE("a size hint grows at once and is stable while the sizes vary little") {
  wire::size_hint hint;
  hint.record(400);
  CHECK(hint.words() == 500);
  for (const std::size_t words : {250, 400, 500}) hint.record(words);
  CHECK(hint.words() == 500);
  hint.record(1);
  CHECK(hint.words() < 500);
  CHECK(hint.words() > 400);
}

TEST_CASE("a message that grows incrementally is intact and has few segments") {
  constexpr capnp::uint items = 60'000;
  wire::message_builder builder;
  auto list = builder.initRoot<capnp::AnyPointer>().initAs<capnp::List<capnp::Data>>(items);
  for (capnp::uint i = 0; i < items; ++i)
    std::memset(list.init(i, 200).begin(), static_cast<int>(i % 251), 200);
  CHECK(builder.getSegmentsForOutput().size() < 50);
  const auto flat = capnp::messageToFlatArray(builder);
  capnp::FlatArrayMessageReader reader(flat, {.traversalLimitInWords = 1 << 27});
  const auto decoded = reader.getRoot<capnp::AnyPointer>().getAs<capnp::List<capnp::Data>>();
  REQUIRE(decoded.size() == items);
  for (capnp::uint i = 0; i < items; ++i) {
    const auto item = decoded[i];
    if (item.size() != 200 || item[0] != i % 251 || item[199] != i % 251)
      FAIL("item ", i, " has the wrong contents");
  }
}
