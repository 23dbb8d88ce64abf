// What messages are built in: zeroed, whatever their length and whatever was there before.
#include <algorithm>
#include <array>
#include <cstring>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/detail/wire/message_builder.hpp>

using namespace troupe;

namespace {

struct envelope {
  std::array<capnp::word, 24> scratch{};
  wire::message_builder message{kj::arrayPtr(scratch.data(), scratch.size())};
};

capnp::Data::Builder body_of(wire::message_builder& message, std::size_t bytes) {
  return message.initRoot<wire::idl::Frame>().initReply().getResults().initAs<capnp::Data>(
      static_cast<capnp::uint>(bytes));
}

}  // namespace

TEST_CASE("results that a handler does not write to are zero, short and long ones") {
  for (const std::size_t bytes : {std::size_t{8}, std::size_t{100}, std::size_t{70'000}, std::size_t{3} << 20,
                                  std::size_t{5} << 20, (std::size_t{16} << 20) + 1}) {
    CAPTURE(bytes);
    for (int again = 0; again < 2; ++again) {
      envelope made;
      auto body = body_of(made.message, bytes);
      REQUIRE(body.size() == bytes);
      CHECK(std::all_of(body.begin(), body.end(), [](kj::byte each) { return each == 0; }));
      std::memset(body.begin(), 0xff, body.size());
    }
  }
}

TEST_CASE("a short message takes its envelope's room alone") {
  envelope made;
  body_of(made.message, 64);
  const auto segments = made.message.getSegmentsForOutput();
  REQUIRE(segments.size() == 1);
  CHECK(segments[0].begin() == made.scratch.data());
}

TEST_CASE("a message that is made bit by bit arrives whole, and in few pieces") {
  constexpr capnp::uint items = 60'000;
  envelope made;
  auto list =
      made.message.initRoot<wire::idl::Frame>().initReply().getResults().initAs<capnp::List<capnp::Data>>(
          items);
  for (capnp::uint i = 0; i < items; ++i)
    std::memset(list.init(i, 200).begin(), static_cast<int>(i % 251), 200);
  CHECK(made.message.getSegmentsForOutput().size() < 50);
  const auto flat = capnp::messageToFlatArray(made.message);
  capnp::FlatArrayMessageReader reader(flat, {.traversalLimitInWords = 1 << 27});
  const auto read =
      reader.getRoot<wire::idl::Frame>().getReply().getResults().getAs<capnp::List<capnp::Data>>();
  REQUIRE(read.size() == items);
  for (capnp::uint i = 0; i < items; ++i) {
    const auto each = read[i];
    if (each.size() != 200 || each[0] != i % 251 || each[199] != i % 251) FAIL("item ", i, " is another one");
  }
}
