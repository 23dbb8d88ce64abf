// Tests of the handshake frames (the client's hello, and the server's welcome or rejection): round trips,
// validation of untrusted fields, and the negotiation of version, cluster and features.
#include "wire/hello.hpp"

#include <string>

#include <doctest/doctest.h>

#include "frames.hpp"

using namespace troupe;
using namespace troupe::wire;
using test::forge_message;
using test::round_trip_frame;

namespace {

const identity test_identity{{0x1234567890abcdefull}, {1'700'000'000'000'000}};

hello valid_hello() { return {.cluster = "shop", .from = test_identity, .name = "cart-1"}; }

/// Returns a message of `kind` whose payload is a `Fields` struct that `fill` has set.
template <class Fields, class Fill>
message_ptr forge_handshake(frame_kind kind, Fill fill) {
  return forge_message(common_header{kind},
                       [&](capnp::AnyPointer::Builder payload) { fill(payload.initAs<Fields>()); });
}

bool message_contains(const error& failure, const std::string& text) {
  return failure.message.find(text) != std::string::npos;
}

}  // namespace

TEST_CASE("a hello survives a round trip") {
  for (const auto features : {feature_set::all(), feature_set{}}) {
    auto sent = valid_hello();
    sent.features = features;
    const auto received = read_hello(*round_trip_frame(sent));
    REQUIRE(received);
    CHECK(received->version == protocol_version);
    CHECK(received->cluster == sent.cluster);
    CHECK(received->from == sent.from);
    CHECK(received->name == sent.name);
    CHECK(received->features == features);
  }
}

TEST_CASE("a welcome survives a round trip") {
  auto local = valid_hello();
  local.features = {};
  const auto received = read_welcome(*round_trip_frame(make_welcome(local)));
  REQUIRE(received);
  CHECK(received->version == local.version);
  CHECK(received->from == local.from);
  CHECK(received->name == local.name);
  CHECK(received->features == local.features);
}

TEST_CASE("a rejection is decoded as the error that it carries") {
  const auto received =
      read_welcome(*round_trip_frame(rejection{{code::permission_denied, "another cluster"}}));
  REQUIRE_FALSE(received);
  CHECK(received.error() == error{code::permission_denied, "another cluster"});
}

TEST_CASE("a rejection with an invalid code becomes unknown and its long message is truncated") {
  for (const std::uint16_t number : {std::uint16_t{0}, std::uint16_t{17}, std::uint16_t{65535}}) {
    const auto received =
        read_welcome(*forge_handshake<idl::Rejection>(frame_kind::rejection, [&](auto builder) {
          builder.setCode(number);
          builder.setMessage(std::string(100'000, 'x'));
        }));
    REQUIRE_FALSE(received);
    CHECK(received.error().code == code::unknown);
    CHECK(received.error().message.size() == 1024);
  }
}

TEST_CASE("a peer that lists no features supports none") {
  const auto caller = read_hello(*forge_handshake<idl::Hello>(frame_kind::hello, [](auto builder) {
    builder.setVersion(protocol_version);
    builder.getFrom().setNode(1);
    builder.setName("plain");
  }));
  REQUIRE(caller);
  CHECK(caller->features == feature_set{});
  const auto response = read_welcome(*forge_handshake<idl::Welcome>(frame_kind::welcome, [](auto builder) {
    builder.setVersion(protocol_version);
    builder.getFrom().setNode(1);
    builder.setName("plain");
  }));
  REQUIRE(response);
  CHECK(response->features == feature_set{});
}

TEST_CASE("unknown and duplicate features are ignored") {
  const auto received = read_hello(*forge_handshake<idl::Hello>(frame_kind::hello, [](auto builder) {
    builder.setVersion(protocol_version);
    builder.getFrom().setNode(1);
    builder.setName("new");
    auto list = builder.initFeatures(5);
    list.set(0, static_cast<idl::Feature>(feature_count));
    list.set(1, static_cast<idl::Feature>(64));
    list.set(2, static_cast<idl::Feature>(65535));
    list.set(3, idl::Feature::TEST);
    list.set(4, idl::Feature::TEST);
  }));
  REQUIRE(received);
  CHECK(received->features == feature_set{feature::test});
}

TEST_CASE("only the version is decoded from a handshake frame of another protocol version") {
  const auto received = read_hello(*forge_handshake<idl::Hello>(frame_kind::hello, [](auto builder) {
    builder.setVersion(99);
    builder.setName(std::string(1000, 'x'));
  }));
  REQUIRE(received);
  CHECK(received->version == 99);
  CHECK(received->name.empty());
  const auto response = read_welcome(
      *forge_handshake<idl::Welcome>(frame_kind::welcome, [](auto builder) { builder.setVersion(3); }));
  REQUIRE(response);
  CHECK(response->version == 3);
}

TEST_CASE("an invalid name is rejected with an error that describes valid names") {
  for (const auto& name : {std::string(65, 'n'), std::string("zero\0within", 11), std::string("a\nb"),
                           std::string(".."), std::string("-x"), std::string("\x1b[2J")}) {
    auto sent = valid_hello();
    sent.cluster = name;
    CHECK(message_contains(read_hello(*round_trip_frame(sent)).error(),
                           "the cluster name must consist of 1 to 64 characters from A-Z"));
    sent = valid_hello();
    sent.name = name;
    CHECK(message_contains(read_hello(*round_trip_frame(sent)).error(),
                           "the node name must consist of 1 to 64"));
    CHECK(message_contains(read_welcome(*round_trip_frame(make_welcome(sent))).error(),
                           "the node name must consist of 1 to 64"));
  }
  auto sent = valid_hello();
  sent.name.clear();
  CHECK(
      message_contains(read_hello(*round_trip_frame(sent)).error(), "the node name must consist of 1 to 64"));
}

TEST_CASE("a hello or welcome without a node id is rejected") {
  auto sent = valid_hello();
  sent.from.node = {};
  CHECK(
      message_contains(read_hello(*round_trip_frame(sent)).error(), "the handshake request has no node id"));
  CHECK(message_contains(read_welcome(*round_trip_frame(make_welcome(sent))).error(),
                         "the handshake response has no node id"));
}

TEST_CASE("a frame of another kind is not accepted as a hello or welcome") {
  const auto ping = round_trip_frame(wire::ping{1});
  REQUIRE_FALSE(read_hello(*ping));
  CHECK(read_hello(*ping).error() ==
        error{code::invalid_argument, "the peer did not begin with a hello (the first handshake message)"});
  CHECK(message_contains(read_welcome(*ping).error(), "the peer's first frame is not a handshake response"));
  CHECK_FALSE(read_welcome(*round_trip_frame(valid_hello())));
}

TEST_CASE("both sides negotiate the same features") {
  auto caller = valid_hello();
  auto local = valid_hello();
  local.name = "cart-2";
  feature_set expected;
  SUBCASE("both sides have the feature") { expected = {feature::test}; }
  SUBCASE("the client lacks the feature") { caller.features = {}; }
  SUBCASE("the server lacks the feature") { local.features = {}; }
  CHECK(negotiate(caller, local).value() == expected);
  CHECK(negotiate(make_welcome(local), caller).value() == expected);
}

TEST_CASE("a version mismatch is rejected with both versions and the node to upgrade") {
  auto caller = valid_hello();
  auto local = valid_hello();
  local.name = "cart-2";
  caller.version = protocol_version + 1;
  const auto newer = negotiate(caller, local);
  REQUIRE_FALSE(newer);
  CHECK(newer.error().code == code::failed_precondition);
  CHECK(newer.error().message ==
        "node cart-2 uses protocol version 1, but the calling node uses version 2; upgrade node cart-2 to "
        "the release of the calling node");
  caller.version = protocol_version - 1;
  CHECK(message_contains(
      negotiate(caller, local).error(),
      "the calling node uses version 0; upgrade the calling node to the release of node cart-2"));
  local.version = protocol_version + 1;
  const auto response = negotiate(make_welcome(local), valid_hello());
  REQUIRE_FALSE(response);
  CHECK(response.error().code == code::failed_precondition);
  CHECK(response.error().message ==
        "the remote node uses protocol version 2, but node cart-1 uses version 1; upgrade node cart-1 to the "
        "release of the remote node");
}

TEST_CASE("a cluster mismatch is rejected with both cluster names") {
  auto caller = valid_hello();
  caller.cluster = "elsewhere";
  const auto rejected = negotiate(caller, valid_hello());
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().code == code::permission_denied);
  CHECK(
      message_contains(rejected.error(), "belongs to cluster 'shop', but the caller belongs to 'elsewhere'"));
}
