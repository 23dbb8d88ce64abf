// Tests of the request and reply codec: round trips, clamping of untrusted values, and the absence of heap
// allocations in a typical call.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "frames.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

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
using test::forge_message;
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

/// Returns true if the whole message is stored inside the envelope object, so that it needed no heap memory.
template <class Envelope>
bool uses_inline_storage(Envelope& envelope) {
  const auto segments = envelope.message().getSegmentsForOutput();
  const auto* const object_begin = reinterpret_cast<const std::byte*>(&envelope);
  const auto* const segment_begin = reinterpret_cast<const std::byte*>(segments[0].begin());
  return segments.size() == 1 && segment_begin >= object_begin &&
         segment_begin < object_begin + sizeof envelope;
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
    CHECK(head->method.service == add_method.service);
    CHECK(head->method.interface_id == add_method.interface_id);
    CHECK(head->method.ordinal == add_method.ordinal);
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
  const auto size = message_words(envelope.message());
  envelope.stamp(typical_attempt(), {});
  CHECK(message_words(envelope.message()) == size);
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

TEST_CASE("the remaining time of an outgoing request is at least one microsecond") {
  for (const duration remaining : {duration{-5}, duration{0}, duration{999}}) {
    auto attempt = typical_attempt();
    attempt.remaining = remaining;
    CHECK(read_request(*request_with(attempt))->attempt.remaining == 1us);
  }
}

TEST_CASE("out-of-range values in a received request are brought into range") {
  const auto message = forge_message([](auto frame) {
    auto request = frame.initRequest();
    request.setRemainingMicros(~std::uint64_t{0});
    request.setCriticality(200);
    request.setAttempt(0);
  });
  const auto head = read_request(*message);
  REQUIRE(head);
  CHECK(head->attempt.remaining == 24h);
  CHECK(head->attempt.criticality == rpc::criticality::normal);
  CHECK(head->attempt.number == 0);
  CHECK(head->method.service.empty());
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
    CHECK(read_reply(*round_trip(envelope.message()))->load.flags == flag);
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
  for (const auto disposition : {execution_status::rejected, execution_status::redirected,
                                 execution_status::executed, execution_status::abandoned}) {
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
      CHECK(reply->failed->status == disposition);
      CHECK(reply->failed->advice == advice);
      CHECK(reply->failed->message == std::string_view("no such\0cart", 12));
    }
  }
}

TEST_CASE("a rate limit's rejection is reported as not executed and carries the time to wait") {
  reply_envelope envelope;
  envelope.fail({.code = code::resource_exhausted, .status = execution_status::rejected, .retry_after = 5ms});
  const auto message = round_trip(envelope.message());
  const auto failed = read_reply(*message).value().failed;
  REQUIRE(failed);
  CHECK(failed->status == execution_status::rejected);
  CHECK(failed->retry_after == 5ms);
}

TEST_CASE("an invalid failure code becomes unknown and the executed flag overrides the redirected flag") {
  for (const std::uint16_t number : {std::uint16_t{0}, std::uint16_t{17}, std::uint16_t{65535}}) {
    const auto message = forge_message([&](auto frame) {
      auto failure = frame.initReply().initFailure();
      failure.setCode(number);
      failure.setExecuted(true);
      failure.setRedirected(true);
    });
    const auto reply = read_reply(*message);
    REQUIRE(reply);
    REQUIRE(reply->failed);
    CHECK(reply->failed->code == code::unknown);
    CHECK(reply->failed->status == execution_status::executed);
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
        return static_cast<bool>(read_go_away(source));
      case frame_kind::load_query:
        return static_cast<bool>(read_load_query(source));
      case frame_kind::load_response:
        return static_cast<bool>(read_load_response(source));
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
  rejection.fail({code::unavailable, execution_status::rejected, rpc::retry_advice::may_retry, "not now"});
  control_frame_builder hello_builder(hello{.cluster = "shop", .from = {{1}, {2}}, .name = "cart-1"});
  random_source random(11);
  int unreadable = 0;
  capnp::MessageBuilder& hello_frame = hello_builder;
  for (capnp::MessageBuilder* builder : {&request.message(), &rejection.message(), &hello_frame}) {
    const auto original = copy_to_frame(*builder);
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

TEST_CASE("a typical request is built and stamped repeatedly without allocating") {
  const auto before = allocations;
  REQUIRE(before > 0);  // Verifies that the counting `operator new` is in use.
  request_envelope envelope;
  envelope.begin(add_method);
  fill_params(envelope, "an ordinary parameter of some length");
  for (int i = 0; i < 10; ++i) envelope.stamp(typical_attempt(), test_trace);
  const auto after = allocations;
  CHECK(after == before);
  CHECK(uses_inline_storage(envelope));
}

TEST_CASE("a typical reply is built without allocating") {
  const auto before = allocations;
  reply_envelope envelope;
  envelope.set_attempt_id({9});
  auto results = envelope.results().initAsAnyStruct(1, 4);
  results.getPointerSection()[0].setAs<capnp::Text>("an ordinary result of some length");
  envelope.set_load({.in_flight = 3, .recent = {.service_time = 30ms}});
  const auto after = allocations;
  CHECK(after == before);
  CHECK(uses_inline_storage(envelope));
}

TEST_CASE("request and reply headers are decoded without allocating") {
  reply_envelope rejection;
  rejection.fail({code::unavailable, execution_status::rejected, rpc::retry_advice::may_retry,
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
  CHECK(head->method.service == add_method.service);
  CHECK(reply->failed->message == "fuller than its caller thought");
}

TEST_CASE("a control frame is built without allocating") {
  const auto before = allocations;
  const control_frame_builder cancel_frame(cancel{{7}});
  const control_frame_builder query_frame(load_query{"shop.Cart"});
  const auto after = allocations;
  CHECK(after == before);
}
