// Tests for the encoding of typed errors, and for the validation of those that a peer sends.
#include <cstddef>
#include <span>
#include <vector>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/error_details.hpp>

#include "aliasing.hpp"
#include "wire/call.hpp"

using namespace troupe;

namespace {

std::vector<std::byte> encode_details(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = std::as_bytes(std::span(words.begin(), words.size()));
  return {bytes.begin(), bytes.end()};
}

/// Sends a failure with `encoded` as its details, and returns the details that the receiver gets.
error_details transmit_details(std::span<const std::byte> encoded) {
  wire::reply_envelope envelope;
  envelope.fail({.code = code::aborted,
                 .message = "too late",
                 .details_type = capnp::typeId<wire::idl::Entry>(),
                 .details = encoded});
  const wire::message received(wire::copy_to_frame(envelope.message()), {});
  const auto failure = wire::read_reply(received).value().failed.value();
  CHECK(failure.code == code::aborted);
  CHECK(failure.message == "too late");
  return wire::details_of(failure);
}

}  // namespace

TEST_CASE("error details outlive their reply and can be read any number of times") {
  const auto sent = error_details::make<wire::idl::Entry>([](auto entry) { entry.initKey(60'000); });
  const auto received = transmit_details(sent.bytes());
  REQUIRE(received);
  std::size_t total = 0;
  for (int i = 0; i < 2000; ++i) total += received.as<wire::idl::Entry>()->getKey().size();
  CHECK(total == 120'000'000);  // more than Cap'n Proto's default traversal limit
  CHECK_FALSE(received.as<wire::idl::Identity>());
}

TEST_CASE("invalid error details are dropped and the rest of the failure is kept") {
  capnp::MallocMessageBuilder message(4096);
  std::vector<std::byte> encoded;
  SUBCASE("empty") {}
  SUBCASE("garbage") { encoded.assign(64, std::byte{0xff}); }
  SUBCASE("not whole words") { encoded.assign(17, std::byte{0}); }
  SUBCASE("truncated") {
    message.initRoot<wire::idl::Entry>().initKey(100);
    encoded = encode_details(message);
    encoded.resize(encoded.size() - sizeof(capnp::word));
  }
  SUBCASE("too large") {
    message.initRoot<wire::idl::Entry>().initKey(error_details::max_bytes);
    encoded = encode_details(message);
  }
  SUBCASE("not a struct") {
    message.getRoot<capnp::AnyPointer>().setAs<capnp::Text>("text");
    encoded = encode_details(message);
  }
  SUBCASE("amplified by aliased pointers") {
    wire::test::fill_aliased(
        message.getRoot<capnp::AnyPointer>().initAsAnyStruct(0, 1).getPointerSection()[0]);
    encoded = encode_details(message);
  }
  CHECK_FALSE(transmit_details(encoded));
}
