// Tests that messages have the layout that idl/troupe/call.capnp specifies, and how `wire::open` treats
// messages from a later release and malformed ones. The offsets here are copied from the specification on
// purpose.
#include "wire/message.hpp"

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "aliasing.hpp"
#include "frames.hpp"

namespace troupe::wire::message_test {

using std::uint16_t;
using std::uint32_t;
using std::uint64_t;
using std::uint8_t;

/// The bytes of a message without its frame header, which a test can inspect and change.
struct raw_message {
  explicit raw_message(const outgoing_message& source) : bytes(test::serialize(source)) {
    bytes.erase(bytes.begin(), bytes.begin() + header_bytes);
  }

  template <class Value>
  Value get(std::size_t offset) const {
    Value value{};
    std::memcpy(&value, &bytes.at(offset), sizeof value);
    return value;
  }
  template <class Value>
  void set(std::size_t offset, Value value) {
    std::memcpy(&bytes.at(offset), &value, sizeof value);
  }
  std::string text_at(std::size_t offset, std::size_t size) const {
    return {reinterpret_cast<const char*>(&bytes.at(offset)), size};
  }
  /// Opens a copy of exactly these bytes, so that AddressSanitizer detects a read past their end.
  result<message_ptr> parse() const {
    const auto count = bytes.size() / sizeof(capnp::word);
    const std::shared_ptr<capnp::word[]> words(new capnp::word[count]);
    if (count > 0) std::memcpy(static_cast<void*>(words.get()), bytes.data(), bytes.size());
    return wire::open({words, {words.get(), count}}, frame_limits{});
  }

  std::vector<std::byte> bytes;
};

/// Returns a request with all four parts. Its text starts at byte 96, and its extension at byte 112.
raw_message full_request() {
  test::forged_request request({"shop.Cart"}, 7);
  request.text = "shop.Front";
  request.extension_fields().setOnBehalfOf("client:web");
  request.payload().setAs<capnp::Text>("parameters");
  return raw_message(request.message());
}

void check_full_request(const raw_message& raw) {
  const auto opened = raw.parse();
  REQUIRE(opened);
  const auto head = read_request(**opened).value();
  CHECK(head.attempt.attempt.value == 7);
  CHECK_FALSE(head.attempt.admit_cycle);
  CHECK(head.chain == "shop.Front");
  CHECK(head.on_behalf_of == "client:web");
  CHECK(head.params.getAs<capnp::Text>() == "parameters");
}

bool is_malformed(const raw_message& raw) {
  const auto opened = raw.parse();
  return !opened && opened.error().code == code::invalid_argument &&
         opened.error().message.starts_with("malformed frame: ");
}

// --- Layout --------------------------------------------------------------------------------------------

TEST_CASE("the fields of a request are at the specified offsets") {
  request_envelope envelope;
  envelope.begin({"shop.Cart", 0x1111'2222'3333'4444, 0x0506});
  envelope.set_chain("", "shop.Front", 0x0708);
  envelope.set_shedding_priority({9});
  envelope.params().initAsAnyStruct(1, 0);
  envelope.stamp({.attempt = {10},
                  .call = {11},
                  .number = 12,
                  .criticality = rpc::criticality::critical,
                  .redirect_threshold = 13,
                  .remaining = 14us,
                  .stream_credit = 15,
                  .sent_micros = 16,
                  .chain_age = 17us,
                  .admit_cycle = true},
                 {18, 19, 20, 21});
  const raw_message raw(envelope.message());
  REQUIRE(raw.bytes.size() == 96 + 16 + 24);
  CHECK(raw.get<uint8_t>(0) == 3);
  CHECK(raw.get<uint8_t>(1) == 12);
  CHECK(raw.get<uint16_t>(2) == 2);
  CHECK(raw.get<uint32_t>(4) == 10);
  CHECK(raw.get<uint64_t>(8) == 10);
  CHECK(raw.get<uint64_t>(16) == 11);
  CHECK(raw.get<uint64_t>(24) == hash_of(std::string_view("shop.Cart")));
  CHECK(raw.get<uint64_t>(32) == 0x1111'2222'3333'4444);
  CHECK(raw.get<uint64_t>(40) == 14);
  CHECK(raw.get<uint64_t>(48) == 18);
  CHECK(raw.get<uint64_t>(56) == 19);
  CHECK(raw.get<uint64_t>(64) == 20);
  CHECK(raw.get<uint32_t>(72) == 13);
  CHECK(raw.get<uint32_t>(76) == 15);
  CHECK(raw.get<uint32_t>(80) == 16);
  CHECK(raw.get<uint32_t>(84) == 17);
  CHECK(raw.get<uint16_t>(88) == 0x0506);
  CHECK(raw.get<uint16_t>(90) == 0x0708);
  CHECK(raw.get<uint8_t>(92) == 12);
  CHECK(raw.get<uint8_t>(93) == 2);
  CHECK(raw.get<uint8_t>(94) == 9);
  CHECK(raw.get<uint8_t>(95) == 21);
  CHECK(raw.text_at(96, 16) == std::string("shop.Front\0\0\0\0\0\0", 16));
  // The segment table of the payload: one segment of two words.
  CHECK(raw.get<uint32_t>(112) == 0);
  CHECK(raw.get<uint32_t>(116) == 2);
}

TEST_CASE("the fields of a reply are at the specified offsets") {
  reply_envelope envelope;
  envelope.set_attempt_id({10});
  envelope.set_load({.in_flight = 11,
                     .caller_in_flight = 12,
                     .long_waits = 22,
                     .workers = 13,
                     .method = 23,
                     .is_long_wait = true,
                     .recent = {.queue_delay = 14us,
                                .service_time = 15us,
                                .concurrency = 2.5,
                                .age = 16us,
                                .long_run_service_time = 21us},
                     .flags = rpc::load_flag::draining,
                     .spent = {.queued = 17us, .executing = 18us, .suspended = 19us}});
  envelope.open_stream(20);
  const raw_message raw(envelope.message());
  REQUIRE(raw.bytes.size() == 72);
  CHECK(raw.get<uint8_t>(0) == 4);
  CHECK(raw.get<uint8_t>(1) == 9);
  CHECK(raw.get<uint16_t>(2) == 4);
  CHECK(raw.get<uint32_t>(4) == 0);
  CHECK(raw.get<uint64_t>(8) == 10);
  CHECK(raw.get<float>(16) == 11);
  CHECK(raw.get<float>(20) == 12);
  CHECK(raw.get<uint32_t>(24) == 13);
  CHECK(raw.get<uint16_t>(28) == 6);
  CHECK(raw.get<uint16_t>(30) == 23);
  CHECK(raw.get<uint32_t>(32) == 14);
  CHECK(raw.get<uint32_t>(36) == 15);
  CHECK(raw.get<uint32_t>(40) == 16);
  CHECK(raw.get<float>(44) == 2.5f);
  CHECK(raw.get<uint32_t>(48) == 17);
  CHECK(raw.get<uint32_t>(52) == 18);
  CHECK(raw.get<uint32_t>(56) == 19);
  CHECK(raw.get<uint32_t>(60) == 20);
  CHECK(raw.get<uint32_t>(64) == 21);
  CHECK(raw.get<float>(68) == 22);
}

TEST_CASE("each other kind of message has the specified number, header size and flags") {
  const auto check_header = [](const outgoing_message& sent, int kind, int words, int flags, uint64_t id) {
    CAPTURE(kind);
    const raw_message raw(sent);
    CHECK(raw.get<uint8_t>(0) == kind);
    CHECK(raw.get<uint8_t>(1) == words);
    CHECK(raw.get<uint16_t>(2) == flags);
    CHECK(raw.get<uint64_t>(8) == id);
  };
  reply_envelope failed_reply;
  failed_reply.fail({});
  item_envelope last_item({7});
  last_item.set_last();
  check_header(handshake_frame(hello{}), 0, 2, 0, 0);
  check_header(handshake_frame(welcome{}), 1, 2, 0, 0);
  check_header(handshake_frame(rejection{{code::internal, "no"}}), 2, 2, 0, 0);
  check_header(failed_reply.message(), 4, 9, 1, 0);
  check_header(encode(cancel{{7}}), 5, 2, 0, 7);
  check_header(encode(ping{7}), 6, 2, 0, 7);
  check_header(encode(pong{7}), 7, 2, 0, 7);
  check_header(encode(go_away{"it stops"}), 8, 2, 0, 0);
  check_header(encode(load_query{"shop.Cart"}), 9, 3, 0, 0);
  check_header(encode(load_response{0, {.metrics = "shop.Cart"}}), 10, 9, 0, 0);
  check_header(last_item.message(), 11, 2, 8, 7);
  check_header(encode(credit{{7}, 4096}), 12, 3, 0, 7);
  check_header(encode(sync_bytes{}), 13, 2, 0, 0);
  CHECK(raw_message(encode(credit{{7}, 4096})).get<uint64_t>(16) == 4096);
}

TEST_CASE("the outcomes have the numbers of the schema") {
  const auto number_of = [](auto value) { return static_cast<int>(value); };
  CHECK(number_of(rpc::attempt_outcome::redirected) == number_of(idl::Outcome::REDIRECTED));
  CHECK(number_of(rpc::attempt_outcome::rejected) == number_of(idl::Outcome::REJECTED));
  CHECK(number_of(rpc::attempt_outcome::lost) == number_of(idl::Outcome::LOST));
  CHECK(number_of(rpc::attempt_outcome::responded) == number_of(idl::Outcome::RESPONDED));
}

// --- Messages from a later release ---------------------------------------------------------------------

TEST_CASE("a frame kind from a newer release is reported as unknown") {
  raw_message raw(encode(ping{7}));
  CHECK(raw.parse().value()->kind() == frame_kind::ping);
  for (const uint8_t kind : {uint8_t{14}, uint8_t{15}, uint8_t{255}}) {
    raw.set(0, kind);
    CHECK(raw.parse().value()->kind() == frame_kind::unknown);
  }
}

TEST_CASE("unknown header fields and flags are ignored") {
  auto raw = full_request();
  SUBCASE("the header has two more words") {
    raw.bytes.insert(raw.bytes.begin() + 96, 16, std::byte{0xff});
    raw.set<uint8_t>(1, 14);
  }
  SUBCASE("all unknown flags are set") { raw.set<uint16_t>(2, 0xffc1); }
  check_full_request(raw);
}

TEST_CASE("unknown fields of an extension are ignored") {
  test::forged_request request;
  request.extension().initAsAnyStruct(3, 20).getPointerSection()[19].setAs<capnp::Text>("a later field");
  request.extension_fields().setOnBehalfOf("client:web");
  const auto received_request = test::round_trip(request);
  CHECK(read_request(*received_request).value().on_behalf_of == "client:web");

  // An extension without a failure does not make a reply fail.
  test::forged_message<reply_header> sent_reply;
  sent_reply.header.load_flags = 0xfff2;
  sent_reply.extension().initAsAnyStruct(3, 20).getPointerSection()[19].setAs<capnp::Text>("a later field");
  sent_reply.payload().setAs<capnp::Text>("results");
  const auto received_reply = test::round_trip(sent_reply);
  const auto decoded = read_reply(*received_reply).value();
  CHECK_FALSE(decoded.failed);
  CHECK(decoded.load.flags == rpc::load_flag::draining);
  CHECK(decoded.results.getAs<capnp::Text>() == "results");
}

// --- Malformed messages --------------------------------------------------------------------------------

TEST_CASE("a truncated header is an error") {
  for (const auto& sent : {outgoing_message(request_header{}), outgoing_message(reply_header{}),
                           encode(load_response{}), encode(credit{}), encode(ping{})}) {
    const raw_message intact(sent);
    REQUIRE(intact.parse());
    for (std::size_t words = 0; words < sent.words(); ++words) {
      CAPTURE(words);
      auto raw = intact;
      raw.bytes.resize(words * 8);
      CHECK(is_malformed(raw));  // The frame ends within the header.
      raw = intact;
      raw.set(1, static_cast<uint8_t>(words));
      if (words < 2) CHECK(is_malformed(raw));  // The header declares fewer words than any kind has.
    }
  }
}

TEST_CASE("a header or text that reaches beyond its frame is an error") {
  raw_message raw(encode(go_away{"it stops"}));
  REQUIRE(raw.parse());
  SUBCASE("the header is too long") { raw.set<uint8_t>(1, 255); }
  SUBCASE("the header leaves no space for the text") { raw.set<uint8_t>(1, 3); }
  SUBCASE("the text is one byte too long") { raw.set<uint32_t>(4, 9); }
  SUBCASE("the text has the largest length") { raw.set(4, ~uint32_t{0}); }
  CHECK(is_malformed(raw));
}

TEST_CASE("an invalid extension is an error") {
  auto raw = full_request();
  check_full_request(raw);
  SUBCASE("the extension is missing") { raw.bytes.resize(112); }
  SUBCASE("the extension is truncated") { raw.bytes.resize(112 + 16); }
  SUBCASE("the extension has too many segments") { raw.set(112, ~uint32_t{0}); }
  SUBCASE("the root pointer is out of bounds") { raw.set<uint32_t>(120, 0x7ffffff0); }
  SUBCASE("the extension has aliased pointers") {
    test::forged_request request({}, 1, {.first_words = 8192});
    test::fill_aliased(request.extension().initAsAnyStruct(0, 20).getPointerSection()[19]);
    raw = raw_message(request.message());
  }
  CHECK(is_malformed(raw));
}

TEST_CASE("an extension that is not a struct makes a request or a reply malformed") {
  test::forged_request request;
  request.extension().setAs<capnp::Text>("text");
  CHECK_FALSE(read_request(*test::round_trip(request)));
  test::forged_message<reply_header> sent_reply;
  sent_reply.extension().setAs<capnp::Text>("text");
  CHECK_FALSE(read_reply(*test::round_trip(sent_reply)));
}

TEST_CASE("a malformed payload is an error and not an exception") {
  handshake_frame sent(hello{.from = {{1}, {1}}, .name = "node-1"});
  const outgoing_message encoded = sent;
  for (const uint64_t segment_table : {uint64_t{0xffffffff}, ~uint64_t{0}}) {
    raw_message raw(encoded);
    raw.set(16, segment_table);
    CHECK(is_malformed(raw));
  }
  raw_message raw(encoded);
  REQUIRE(read_hello(*raw.parse().value()));
  raw.set(24, ~uint64_t{0});  // the root pointer
  CHECK_FALSE(read_hello(*raw.parse().value()));
}

}  // namespace troupe::wire::message_test
