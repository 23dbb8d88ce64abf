// Tests of the request and reply codec: round trips, clamping of untrusted values, and the absence of heap
// allocations in a typical call.
#include "wire/call.hpp"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/detail/sanitizers.hpp>
#include <troupe/random.hpp>

#include "frames.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"
#include "wire/stream.hpp"

namespace {

std::size_t allocations = 0;

}  // namespace

void* operator new(std::size_t size) {
  ++allocations;
  if (void* const memory = std::malloc(size > 0 ? size : 1)) return memory;
  throw std::bad_alloc();
}
// If these were inlined, GCC would warn that `free` does not match `new`.
[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

using namespace troupe;
using namespace troupe::wire;
using test::forged_message;
using test::round_trip;

namespace {

constexpr method_address add_method{"shop.Cart", 0x940fe95dde5828b9, 65535};
constexpr rpc::trace_context test_trace{1, ~std::uint64_t{0}, 3, 255};

attempt_head typical_attempt() { return {.attempt = {0x10000011}, .call = {0x1000001}, .remaining = 250ms}; }

void fill_params(request_envelope& envelope, std::string_view text) {
  envelope.params().initAs<idl::Hello>().setCluster(kj::StringPtr(text.data(), text.size()));
}

message_ptr request_with(const attempt_head& attempt) {
  request_envelope envelope;
  envelope.begin(add_method);
  fill_params(envelope, "parameters");
  envelope.stamp(attempt, test_trace);
  return round_trip(envelope.message());
}

// `block_pool` keeps no blocks under AddressSanitizer, so each of them is an allocation there.
#if TROUPE_HAS_ASAN
constexpr std::size_t allocations_per_pooled_block = 1;
#else
constexpr std::size_t allocations_per_pooled_block = 0;
#endif

struct build_cost {
  std::size_t allocation_count = 0;
  std::size_t segments = 0;
};

/// Builds a request with `bytes` of parameters, and stamps it for ten attempts.
build_cost build_request(size_hint& hint, capnp::uint bytes) {
  const auto before = allocations;
  request_envelope envelope;
  envelope.begin(add_method);
  envelope.reserve(hint);
  envelope.params().initAsAnyStruct(1, 4).getPointerSection()[0].initAs<capnp::Data>(bytes);
  for (int i = 0; i < 10; ++i) envelope.stamp(typical_attempt(), test_trace);
  const auto segments = envelope.message().payload().size();
  return {allocations - before, segments};
}

build_cost build_reply(size_hint& hint, capnp::uint bytes) {
  const auto before = allocations;
  reply_envelope envelope;
  envelope.set_attempt_id({9});
  envelope.reserve(hint);
  envelope.results().initAsAnyStruct(1, 4).getPointerSection()[0].initAs<capnp::Data>(bytes);
  envelope.set_load({.in_flight = 3, .recent = {.service_time = 30ms}});
  const auto segments = envelope.message().payload().size();
  return {allocations - before, segments};
}

}  // namespace

// --- Requests ------------------------------------------------------------------------------------------

TEST_CASE("a request survives a round trip") {
  for (const auto criticality :
       {rpc::criticality::sheddable, rpc::criticality::normal, rpc::criticality::critical}) {
    const auto message = request_with({.attempt = {~std::uint64_t{0}},
                                       .call = {7},
                                       .number = 255,
                                       .criticality = criticality,
                                       .redirect_threshold = ~std::uint32_t{0},
                                       .remaining = 24h,
                                       .sent_micros = ~std::uint32_t{0},
                                       .chain_age = 3s,
                                       .admit_cycle = true});
    REQUIRE(message->kind() == frame_kind::request);
    const auto head = read_request(*message);
    REQUIRE(head);
    CHECK(head->service_key == service_key_of(add_method.service));
    CHECK(head->method_key.interface_id == add_method.interface_id);
    CHECK(head->method_key.ordinal == add_method.ordinal);
    CHECK(head->attempt.attempt.value == ~std::uint64_t{0});
    CHECK(head->attempt.call.value == 7);
    CHECK(head->attempt.number == 255);
    CHECK(head->attempt.criticality == criticality);
    CHECK(head->attempt.redirect_threshold == ~std::uint32_t{0});
    CHECK(head->attempt.remaining == 24h);
    CHECK(head->attempt.sent_micros == ~std::uint32_t{0});
    CHECK(head->attempt.chain_age == 3s);
    CHECK(head->attempt.admit_cycle);
    CHECK(head->chain.empty());
    CHECK(head->trace == test_trace);
    CHECK(head->params.getAs<idl::Hello>().getCluster() == "parameters");
  }
}

TEST_CASE("stamping a request again replaces the attempt fields and keeps the parameters") {
  request_envelope envelope;
  envelope.begin(add_method);
  fill_params(envelope, "parameters");
  auto attempt = typical_attempt();
  attempt.redirect_threshold = 5;
  attempt.criticality = rpc::criticality::critical;
  envelope.stamp(attempt, test_trace);
  const auto size = envelope.message().words();
  envelope.stamp(typical_attempt(), {});
  CHECK(envelope.message().words() == size);
  const auto message = round_trip(envelope.message());
  const auto head = read_request(*message);
  REQUIRE(head);
  CHECK(head->attempt.redirect_threshold == 0);
  CHECK(head->attempt.criticality == rpc::criticality::normal);
  CHECK(head->trace == rpc::trace_context{});
  CHECK(head->params.getAs<idl::Hello>().getCluster() == "parameters");
}

TEST_CASE("the calling service is appended to the call chain and a very large age saturates") {
  request_envelope first, second;
  first.begin(add_method);
  CHECK(first.set_chain("", "shop.Front", 7) == "shop.Front");
  second.begin(add_method);
  CHECK(second.set_chain("shop.Front", "shop.Cart", 7) == "shop.Front shop.Cart");
  auto old_attempt = typical_attempt();
  old_attempt.chain_age = 100h;
  second.stamp(old_attempt, {});
  const auto head = read_request(*round_trip(second.message()));
  REQUIRE(head);
  CHECK(head->attempt.chain_age > 71min);
  CHECK(head->origin_hash == 7);
}

TEST_CASE("metadata preserves zero bytes and the first of two duplicate keys is used") {
  const std::vector<std::pair<std::string, std::string>> entries = {
      {"user", std::string("a\0b", 3)}, {"", "nameless"}, {"user", "again"}};
  request_envelope envelope;
  envelope.begin(add_method);
  envelope.set_metadata(entries);
  envelope.stamp(typical_attempt(), {});
  const auto message = round_trip(envelope.message());
  CHECK(read_metadata(*message, "user") == entries[0].second);
  CHECK(read_metadata(*message, "") == "nameless");
  CHECK(read_metadata(*message, "region").empty());
}

TEST_CASE("a request has an extension only if a rare field is set, and a copy has all of its fields") {
  request_envelope original, copy;
  original.begin(add_method);
  original.set_chain("shop.Front", "shop.Cart", 7);
  original.set_waiting_turns({});
  fill_params(original, "parameters");
  CHECK_FALSE(round_trip(original.message())->has_extension());
  const waiting_turn turns[] = {{5, "bank.Account 'ann'", true}};
  original.set_origin_identity("spiffe://shop/client/web");
  original.set_on_behalf_of("user:ann");
  original.set_user(end_user("ann", "https://issuer").add_claim("role", "clerk"));
  original.set_deduplication(
      {.router = 1, .sequence = 2, .earlier = {3, {6, 7}, true}, .lost_attempts = 4, .age = 5ms});
  original.set_waiting_turns(turns);
  copy.begin_copy(original);
  for (auto* envelope : {&original, &copy}) {
    envelope->stamp(typical_attempt(), test_trace);
    const auto message = round_trip(envelope->message());
    const auto head = read_request(*message).value();
    CHECK(envelope->is_forwarded());
    CHECK(head.chain == "shop.Front shop.Cart");
    CHECK(head.on_behalf_of == "user:ann");
    CHECK(head.has_user);
    CHECK(head.params.getAs<idl::Hello>().getCluster() == "parameters");
    CHECK(read_origin_identity(*message) == "spiffe://shop/client/web");
    CHECK(read_user(*message).value().has_claim("role", "clerk"));
    const auto fields = read_deduplication(*message).value();
    CHECK(fields.router == 1);
    CHECK(fields.sequence == 2);
    CHECK(fields.earlier.oldest_open == 3);
    CHECK(fields.earlier.settled.first == 6);
    CHECK(fields.earlier.settled.end == 7);
    CHECK(fields.earlier.follows_loss);
    CHECK(fields.lost_attempts == 4);
    CHECK(fields.age == 5ms);
    const auto received_turns = read_waiting_turns(*message);
    REQUIRE(received_turns.size() == 1);
    CHECK(received_turns[0].id == 5);
    CHECK(received_turns[0].actor == turns[0].actor);
    CHECK(received_turns[0].blocks_handoff);
  }
}

TEST_CASE("the rare fields of a request without an extension are empty") {
  const auto message = request_with(typical_attempt());
  CHECK_FALSE(read_request(*message).value().has_user);
  CHECK_FALSE(read_user(*message));
  CHECK_FALSE(read_deduplication(*message).has_value());
  CHECK(read_origin_identity(*message).empty());
  CHECK(read_waiting_turns(*message).empty());
  CHECK(read_metadata(*message, "user").empty());
}

TEST_CASE("the remaining time of an outgoing request is at least one microsecond") {
  for (const duration remaining : {duration{-5}, duration{0}, duration{999}}) {
    auto attempt = typical_attempt();
    attempt.remaining = remaining;
    CHECK(read_request(*request_with(attempt)).value().attempt.remaining == 1us);
  }
}

TEST_CASE("out-of-range values in a received request are brought into range") {
  const auto message =
      round_trip(outgoing_message(request_header{.remaining_micros = ~std::uint64_t{0}, .criticality = 200}));
  const auto head = read_request(*message);
  REQUIRE(head);
  CHECK(head->attempt.remaining == 24h);
  CHECK(head->attempt.criticality == rpc::criticality::normal);
  CHECK(head->attempt.number == 0);
  CHECK(head->service_key == 0);
  CHECK(head->params.isNull());
}

TEST_CASE("the fields that a shorter header lacks read as zeros") {
  struct {
    common_header common{.kind = frame_kind::request, .id = 7};
    std::uint64_t call = 8;
  } const older;
  const auto request = round_trip(outgoing_message(older, "this text follows the header"));
  const auto head = read_request(*request).value();
  CHECK((head.attempt.attempt.value == 7 && head.attempt.call.value == 8));
  CHECK(head.service_key == 0);
  CHECK(head.chain == "this text follows the header");
  const auto reply = round_trip(outgoing_message(common_header{.kind = frame_kind::reply, .id = 7}));
  CHECK(read_reply(*reply).value().load.workers == 0);
}

// --- Replies -------------------------------------------------------------------------------------------

TEST_CASE("the results and the load report of a reply survive a round trip") {
  const rpc::load_report load{
      .in_flight = 3,
      .caller_in_flight = 2,
      .workers = 1,
      .recent = {.queue_delay = 2ms, .service_time = 30ms, .concurrency = 2.5, .age = 1h},
      .flags = rpc::load_flag::overloaded_and_draining};
  reply_envelope envelope;
  envelope.set_attempt_id({9});
  envelope.results().initAs<idl::Hello>().setName("results");
  envelope.set_load(load);
  const auto message = round_trip(envelope.message());
  REQUIRE(message->kind() == frame_kind::reply);
  const auto reply = read_reply(*message);
  REQUIRE(reply);
  CHECK(reply->attempt.value == 9);
  CHECK_FALSE(reply->failed);
  CHECK(reply->load.in_flight == load.in_flight);
  CHECK(reply->load.caller_in_flight == load.caller_in_flight);
  CHECK(reply->load.workers == load.workers);
  CHECK(reply->load.recent.concurrency == load.recent.concurrency);
  CHECK(reply->load.recent.queue_delay == load.recent.queue_delay);
  CHECK(reply->load.recent.service_time == load.recent.service_time);
  CHECK(reply->load.recent.age == load.recent.age);
  CHECK(reply->load.flags == load.flags);
  CHECK(reply->results.getAs<idl::Hello>().getName() == "results");
}

TEST_CASE("each load flag is encoded independently") {
  for (const auto flag : {rpc::load_flag::none, rpc::load_flag::overloaded, rpc::load_flag::draining}) {
    reply_envelope envelope;
    envelope.set_load({.flags = flag});
    CHECK(read_reply(*round_trip(envelope.message())).value().load.flags == flag);
  }
}

TEST_CASE("durations in a load report are clamped to the range of the wire format") {
  reply_envelope envelope;
  envelope.set_load({.recent = {.queue_delay = -5s, .service_time = 1000h, .age = duration::max()}});
  const auto reply = read_reply(*round_trip(envelope.message()));
  REQUIRE(reply);
  CHECK(reply->load.recent.queue_delay == 0s);
  CHECK(reply->load.recent.service_time == std::chrono::microseconds(UINT32_MAX));
  CHECK(reply->load.recent.age == std::chrono::microseconds(UINT32_MAX));
}

TEST_CASE("a failure replaces the results and survives a round trip") {
  for (const auto disposition : {rpc::attempt_outcome::rejected, rpc::attempt_outcome::redirected,
                                 rpc::attempt_outcome::responded, rpc::attempt_outcome::lost}) {
    for (const auto advice : {rpc::retry_advice::may_retry, rpc::retry_advice::do_not_retry}) {
      reply_envelope envelope;
      envelope.set_attempt_id({9});
      envelope.results().initAs<idl::Hello>().setName("results");
      envelope.fail({code::not_found, disposition, advice, std::string_view("no such\0cart", 12)});
      const auto message = round_trip(envelope.message());
      const auto reply = read_reply(*message);
      REQUIRE(reply);
      REQUIRE(reply->failed);
      CHECK(reply->failed->code == code::not_found);
      CHECK(reply->failed->outcome == disposition);
      CHECK_FALSE(reply->failed->is_final);
      CHECK(message->payload().isNull());
      CHECK(reply->failed->advice == advice);
      CHECK(reply->failed->message == std::string_view("no such\0cart", 12));
    }
  }
}

TEST_CASE("a rate limit's rejection is reported as not executed and carries the time to wait") {
  reply_envelope envelope;
  envelope.fail({.code = code::resource_exhausted,
                 .outcome = rpc::attempt_outcome::rejected,
                 .retry_after = 5ms,
                 .is_final = true});
  const auto message = round_trip(envelope.message());
  const auto failed = read_reply(*message).value().failed;
  REQUIRE(failed);
  CHECK(failed->outcome == rpc::attempt_outcome::rejected);
  CHECK(failed->retry_after == 5ms);
  CHECK(failed->is_final);
}

TEST_CASE("an invalid failure code becomes unknown, and an invalid outcome becomes lost") {
  for (const std::uint16_t number :
       {std::uint16_t{0}, std::uint16_t{17}, std::uint16_t{258}, std::uint16_t{65535}}) {
    CAPTURE(number);
    forged_message<reply_header> forged;
    auto fields = forged.extension().initAs<idl::ReplyExtension>().initFailure();
    fields.setCode(number);
    fields.setOutcome(static_cast<idl::Outcome>(number));
    const auto message = round_trip(forged);
    const auto reply = read_reply(*message);
    REQUIRE(reply);
    REQUIRE(reply->failed);
    CHECK(reply->failed->code == code::unknown);
    CHECK(reply->failed->outcome == rpc::attempt_outcome::lost);
  }
}

// --- Corrupt frames ------------------------------------------------------------------------------------

TEST_CASE("decoding a corrupt frame returns a value or an error and never throws") {
  const auto decodes = [](const message& source) {
    (void)read_hello(source);
    (void)read_welcome(source);
    switch (source.kind()) {
      case frame_kind::request:
        return static_cast<bool>(read_request(source));
      case frame_kind::reply:
        return static_cast<bool>(read_reply(source));
      case frame_kind::go_away:
        return read_go_away(source).reason.size() < source.bytes();
      case frame_kind::load_query:
        return read_load_query(source).service.size() < source.bytes();
      case frame_kind::load_response:
        return read_load_response(source).load.metrics.size() < source.bytes();
      case frame_kind::item:
        return static_cast<bool>(read_item(source));
      default:
        return true;
    }
  };
  request_envelope request;
  request.begin(add_method);
  fill_params(request, "parameters");
  request.stamp(typical_attempt(), test_trace);
  reply_envelope rejection;
  rejection.set_load({.in_flight = 3});
  rejection.fail(
      {code::unavailable, rpc::attempt_outcome::rejected, rpc::retry_advice::may_retry, "not now"});
  handshake_frame hello_frame(hello{.cluster = "shop", .from = {{1}, {2}}, .name = "cart-1"});
  random_source random(11);
  int unreadable = 0;
  for (const auto& original :
       {copy_to_frame(request.message()), copy_to_frame(rejection.message()), copy_to_frame(hello_frame)}) {
    for (std::size_t index = 0; index < original.words.size(); ++index) {
      for (int i = 0; i < 200; ++i) {
        std::uint64_t word = 0;
        std::memcpy(&word, &original.words[index], sizeof word);
        word ^= std::uint64_t{1} << random.below(64);
        if (i % 2 == 1) word = random();
        const auto opened = open(test::replace_word(original, index, word), frame_limits{});
        unreadable += opened && decodes(**opened) ? 0 : 1;
      }
    }
  }
  CHECK(unreadable > 100);
}

// --- Allocations ---------------------------------------------------------------------------------------

TEST_CASE("after a few calls, a small request or reply has one segment and is built without allocating") {
  REQUIRE(allocations > 0);  // Verifies that the counting `operator new` is in use.
  for (const auto build : {build_request, build_reply})
    for (const capnp::uint bytes : {36u, 256u, 1024u}) {
      CAPTURE(bytes);
      size_hint hint;
      for (int i = 0; i < 3; ++i) build(hint, bytes);
      const auto cost = build(hint, bytes);
      CHECK(cost.segments == 1);
      CHECK(cost.allocation_count == allocations_per_pooled_block);
    }
}

TEST_CASE("after a few calls, a request or reply of 4 KiB has one segment and allocates nothing else") {
  for (const auto build : {build_request, build_reply}) {
    size_hint hint;
    for (int i = 0; i < 3; ++i) build(hint, 4096);
    const auto cost = build(hint, 4096);
    CHECK(cost.segments == 1);
    CHECK(cost.allocation_count <= 1);  // `block_pool` keeps only blocks of up to 2 KiB.
  }
}

TEST_CASE("one large message does not make later messages large forever") {
  for (const auto build : {build_request, build_reply}) {
    size_hint hint;
    build(hint, 1u << 20);
    CHECK(hint.words() == size_hint::max_words);
    for (int i = 0; i < 200; ++i) REQUIRE(build(hint, 64).segments == 1);
    CHECK(hint.words() < 3 * size_hint::min_words);
    CHECK(build(hint, 64).allocation_count == allocations_per_pooled_block);
  }
}

TEST_CASE("request and reply headers are decoded without allocating") {
  reply_envelope rejection;
  rejection.fail({code::unavailable, rpc::attempt_outcome::rejected, rpc::retry_advice::may_retry,
                  "fuller than its caller thought"});
  const auto request = request_with(typical_attempt());
  const auto response = round_trip(rejection.message());
  const auto before = allocations;
  const auto head = read_request(*request);
  const auto reply = read_reply(*response);
  const auto after = allocations;
  CHECK(after == before);
  REQUIRE(head);
  REQUIRE(reply);
  CHECK(head->service_key == service_key_of(add_method.service));
  CHECK(reply->failed->message == "fuller than its caller thought");
}

TEST_CASE("a control frame is built without allocating") {
  const auto before = allocations;
  const auto words = encode(cancel{{7}}).words() + encode(load_query{"shop.Cart"}).words();
  const auto after = allocations;
  CHECK(after == before);
  CHECK(words == 2 + 5);
}
