// Tests of `message_builder`. Its memory must be zeroed for every message size, even if that memory is
// reused.
#include <algorithm>
#include <array>
#include <cstring>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/detail/wire/message_builder.hpp>

using namespace troupe;

namespace {

struct builder_fixture {
  std::array<capnp::word, 24> scratch{};
  wire::message_builder message{kj::arrayPtr(scratch.data(), scratch.size())};
};

capnp::Data::Builder body_of(wire::message_builder& message, std::size_t bytes) {
  return message.initRoot<wire::idl::Frame>().initReply().getResults().initAs<capnp::Data>(
      static_cast<capnp::uint>(bytes));
}

}  // namespace

TEST_CASE("results that a handler does not write are zero at every size") {
  for (const std::size_t bytes : {std::size_t{8}, std::size_t{100}, std::size_t{70'000}, std::size_t{3} << 20,
                                  std::size_t{5} << 20, (std::size_t{16} << 20) + 1}) {
    CAPTURE(bytes);
    for (int round = 0; round < 2; ++round) {
      builder_fixture fixture;
      auto body = body_of(fixture.message, bytes);
      REQUIRE(body.size() == bytes);
      CHECK(std::all_of(body.begin(), body.end(), [](kj::byte value) { return value == 0; }));
      std::memset(body.begin(), 0xff, body.size());
    }
  }
}

TEST_CASE("a small message uses only the inline buffer") {
  builder_fixture fixture;
  body_of(fixture.message, 64);
  const auto segments = fixture.message.getSegmentsForOutput();
  REQUIRE(segments.size() == 1);
  CHECK(segments[0].begin() == fixture.scratch.data());
}

TEST_CASE("a message that grows incrementally is intact and has few segments") {
  constexpr capnp::uint items = 60'000;
  builder_fixture fixture;
  auto list =
      fixture.message.initRoot<wire::idl::Frame>().initReply().getResults().initAs<capnp::List<capnp::Data>>(
          items);
  for (capnp::uint i = 0; i < items; ++i)
    std::memset(list.init(i, 200).begin(), static_cast<int>(i % 251), 200);
  CHECK(fixture.message.getSegmentsForOutput().size() < 50);
  const auto flat = capnp::messageToFlatArray(fixture.message);
  capnp::FlatArrayMessageReader reader(flat, {.traversalLimitInWords = 1 << 27});
  const auto decoded =
      reader.getRoot<wire::idl::Frame>().getReply().getResults().getAs<capnp::List<capnp::Data>>();
  REQUIRE(decoded.size() == items);
  for (capnp::uint i = 0; i < items; ++i) {
    const auto item = decoded[i];
    if (item.size() != 200 || item[0] != i % 251 || item[199] != i % 251)
      FAIL("item ", i, " has the wrong contents");
  }
}
