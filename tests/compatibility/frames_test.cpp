// Tests that this version understands the frames that each version has recorded.
#include "core/wire/frames.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <tuple>
#include <vector>

#include <doctest/doctest.h>

#include "base/rpc/load_metrics.hpp"
#include "compatibility/recorded_messages.hpp"
#include "core/wire/chunk_helpers.hpp"
#include "wire/chunks.hpp"

namespace compatibility::frames {

namespace {

using namespace troupe;
using wire::frame_kind;
using wire::test::serialize;
using wire::test::serialize_control;

constexpr wire::method_address cart_method{"shop.Cart", 0x940fe95dde5828b9, 3};
constexpr rpc::trace_context sample_trace{.high = 21, .low = 22, .span = 23, .flags = 1};
constexpr std::array<std::byte, 8> sample_sync{std::byte{1}, std::byte{2}};

wire::hello hello_of(const char* name) {
  return {.cluster = cluster_name, .from = identity_of(name), .name = name, .max_message_size = 1 << 20};
}

// --- Recording -----------------------------------------------------------------------------------------

void record_requests(messages& recorded) {
  wire::request_envelope request;
  request.begin(cart_method);
  request.params().setAs<capnp::Text>("parameters");
  request.set_chain("shop.Front", "shop.Checkout", 11);
  request.set_shedding_priority({12});
  request.stamp({.attempt = {7},
                 .call = {8},
                 .number = 2,
                 .criticality = rpc::criticality::critical,
                 .redirect_threshold = 5,
                 .remaining = 250ms,
                 .stream_credit = 1 << 17,
                 .sent_micros = 9,
                 .chain_age = 10ms,
                 .admit_cycle = true},
                sample_trace);
  recorded["request"] = serialize(request.message());
  wire::chunk_writer chunks;
  chunks.add(request.message(), nullptr, 1);
  wire::test::append_next(chunks, recorded["request.chunk"]);

  request.set_metadata(metadata_list{{"tenant", "acme"}});
  request.set_origin_identity("node:web-1");
  request.set_on_behalf_of("user:ann");
  request.set_user(end_user("ann", "https://issuer").add_claim("role", "clerk"));
  request.set_cost(2.5);
  request.set_layout("layout");
  request.set_client_timeout(1250ms);
  request.set_deduplication({1, 2, {3}, 4, 5ms, 6, "web-1", "node:web-1"});
  request.set_waiting_turns(std::vector<wire::waiting_turn>{{13, "bank.Account 'ann'", true}});
  recorded["request.extension"] = serialize(request.message());
}

void record_replies(messages& recorded) {
  std::string metrics;
  rpc::append_load_metric(metrics, {"utilization", 0.5});
  const rpc::load_report load{.in_flight = 3,
                              .caller_in_flight = 2,
                              .long_waits = 1,
                              .workers = 4,
                              .method = 9,
                              .is_long_wait = true,
                              .recent = {1ms, 2ms, 1.5, 3ms, 7ms},
                              .flags = rpc::load_flag::draining,
                              .spent = {4ms, 5ms, 6ms},
                              .metrics = metrics};
  recorded["load_response"] = serialize_control(wire::load_response{6, load});

  wire::reply_envelope reply;
  reply.set_attempt_id({7});
  reply.set_load(load);
  reply.results().setAs<capnp::Text>("results");
  reply.open_stream(1 << 17);
  reply.defer_headers();
  recorded["reply"] = serialize(reply.message());

  wire::reply_envelope failure;
  const auto details = error_details::make<wire::idl::Entry>([](auto entry) { entry.setKey("reason"); });
  failure.fail({.code = code::unavailable,
                .outcome = rpc::attempt_outcome::redirected,
                .advice = rpc::retry_advice::do_not_retry,
                .message = "not here",
                .owner = {14},
                .details_type = details.type_id(),
                .details = details.bytes(),
                .retry_after = 2s,
                .is_final = true,
                .is_message_public = true});
  failure.set_metadata({{"region", "eu"}}, {{"cost", "7"}});
  recorded["reply.failure"] = serialize(failure.message());
}

void record_other_frames(messages& recorded) {
  recorded["hello"] = serialize_control(hello_of("web-1"));
  auto welcome = wire::make_welcome(hello_of("cart-1"));
  welcome.max_message_size = 1 << 20;
  recorded["welcome"] = serialize_control(welcome);
  recorded["rejection"] = serialize_control(wire::rejection{{code::permission_denied, "denied"}});
  recorded["cancel"] = serialize_control(wire::cancel{{7}});
  recorded["ping"] = serialize_control(wire::ping{5});
  recorded["pong"] = serialize_control(wire::pong{5});
  recorded["go_away"] = serialize_control(wire::go_away{"draining"});
  recorded["load_query"] = serialize_control(wire::load_query{"shop.Cart", 6, 9});
  recorded["credit"] = serialize_control(wire::credit{{7}, 4096});
  recorded["sync"] = serialize_control(wire::sync_bytes{sample_sync});
  wire::item_envelope item({7}), last({7});
  item.content().setAs<capnp::Text>("item");
  last.set_last();
  recorded["item"] = item.take_or_copy_frame();
  recorded["item.last"] = last.take_or_copy_frame();
  wire::append_headers_frame(recorded["item.headers"], {7}, {{"region", "eu"}});
}

TEST_CASE("record the frames" * doctest::skip()) {
  messages recorded;
  record_requests(recorded);
  record_replies(recorded);
  record_other_frames(recorded);
  write_messages(current_fixtures() / "frames.txt", recorded);
}

// --- Reading -------------------------------------------------------------------------------------------

class recording {
 public:
  /// Implicit, so that a test for `for_each_version` can take a `recording`.
  recording(const std::filesystem::path& directory) : messages_(directory / "frames.txt") {}

  /// Receives a frame as a connection does. The result lives as long as this object.
  const wire::message& frame(const std::string& name, frame_kind kind) {
    INFO(name);
    const auto& content = messages_[name];
    wire::frame_splitter splitter({}, wire::frame_splitter::sender::handshake_pending);
    if (kind > frame_kind::rejection) splitter.complete_handshake();
    std::vector<wire::frame> frames;
    std::ranges::copy(content, splitter.read_buffer().begin());
    REQUIRE(splitter.commit(content.size(), frames));
    REQUIRE(frames.size() == 1);
    const auto& message = *opened_.emplace_back(wire::test::open_valid(frames[0]));
    REQUIRE(message.kind() == kind);
    return message;
  }

 private:
  recorded_messages messages_;
  std::vector<wire::message_ptr> opened_;
};

static_assert(static_cast<int>(frame_kind::unknown) == 14, "record and test the new kind of frame");

void check_load(const rpc::load_report& load) {
  CHECK(std::tuple(load.in_flight, load.caller_in_flight, load.workers) == std::tuple(3, 2, 4u));
  CHECK(std::tuple(load.recent.queue_delay, load.recent.service_time, load.recent.concurrency,
                   load.recent.age) == std::tuple(1ms, 2ms, 1.5f, 3ms));
  CHECK(std::tuple(load.spent.queued, load.spent.executing, load.spent.suspended) ==
        std::tuple(4ms, 5ms, 6ms));
  CHECK(load.recent.long_run_service_time == 7ms);
  CHECK(std::tuple(load.long_waits, load.method, load.is_long_wait) == std::tuple(1, 9, true));
  CHECK(load.flags == rpc::load_flag::draining);
  CHECK(rpc::load_metric_reader(load.metrics).find("utilization") == 0.5f);
}

TEST_CASE("a recorded handshake is accepted on both sides") {
  for_each_version([](recording recorded) {
    const auto hello = wire::read_hello(recorded.frame("hello", frame_kind::hello)).value();
    CHECK(wire::negotiate(hello, hello_of("cart-1")));
    CHECK(std::tuple(hello.cluster, hello.name, hello.from, hello.max_message_size) ==
          std::tuple(cluster_name, "web-1", identity_of("web-1"), 1u << 20));
    const auto welcome = wire::read_welcome(recorded.frame("welcome", frame_kind::welcome)).value();
    CHECK(wire::negotiate(welcome, hello_of("web-1")));
    CHECK(std::tuple(welcome.cluster, welcome.name, welcome.from, welcome.max_message_size) ==
          std::tuple(cluster_name, "cart-1", identity_of("cart-1"), 1u << 20));
    CHECK(std::min(hello.frame_kinds, welcome.frame_kinds) >= wire::mandatory_frame_kinds);
    const auto rejection = wire::read_welcome(recorded.frame("rejection", frame_kind::rejection));
    REQUIRE(!rejection);
    CHECK(rejection.error().code == code::permission_denied);
    CHECK(rejection.error().message.ends_with("denied"));
  });
}

TEST_CASE("a recorded request has the same header and parameters, also if it is a chunk") {
  for_each_version([](recording recorded) {
    for (const auto* name : {"request", "request.chunk", "request.extension"}) {
      const auto head = wire::read_request(recorded.frame(name, frame_kind::request)).value();
      const auto& attempt = head.attempt;
      CHECK(head.service_key == wire::service_key_of(cart_method.service));
      CHECK(head.method_key == method_id{cart_method.interface_id, cart_method.ordinal});
      CHECK(std::tuple(attempt.attempt.value, attempt.call.value, attempt.number) == std::tuple(7u, 8u, 2));
      CHECK(std::tuple(attempt.redirect_threshold, attempt.stream_credit, attempt.sent_micros) ==
            std::tuple(5u, 1u << 17, 9u));
      CHECK(std::tuple(attempt.criticality, attempt.remaining, attempt.chain_age, attempt.admit_cycle) ==
            std::tuple(rpc::criticality::critical, 250ms, 10ms, true));
      CHECK(std::tuple(head.chain, head.origin_hash, head.shedding_priority.value) ==
            std::tuple("shop.Front shop.Checkout", 11, 12));
      CHECK(head.trace == sample_trace);
      CHECK(std::string(head.params.getAs<capnp::Text>()) == "parameters");
    }
  });
}

TEST_CASE("a recorded request has the same extension") {
  for_each_version([](recording recorded) {
    const auto& request = recorded.frame("request.extension", frame_kind::request);
    const auto head = wire::read_request(request).value();
    CHECK(std::tuple(head.on_behalf_of, head.cost, head.layout) == std::tuple("user:ann", 2.5f, "layout"));
    CHECK(wire::read_all_metadata(request) == metadata_list{{"tenant", "acme"}});
    CHECK(wire::read_origin_identity(request) == "node:web-1");
    CHECK(wire::read_client_deadline_offset(request) == 1s);
    const auto user = wire::read_user(request).value();
    CHECK(std::tuple(user.subject(), user.issuer()) == std::tuple("ann", "https://issuer"));
    CHECK(user.claims() == metadata_list{{"role", "clerk"}});
    const auto call = wire::read_deduplication(request).value();
    CHECK(std::tuple(call.router, call.sequence, call.earlier.oldest_open, call.lost_attempts, call.age,
                     call.delivery) == std::tuple(1u, 2u, 3u, 4u, 5ms, 6u));
    CHECK(std::tuple(call.sender_node, call.sender_principal) == std::tuple("web-1", "node:web-1"));
    const auto turn = wire::read_waiting_turns(request).at(0);
    CHECK(std::tuple(turn.id, turn.actor, turn.blocks_handoff) ==
          std::tuple(13u, "bank.Account 'ann'", true));
  });
}

TEST_CASE("a recorded reply has the same results or failure") {
  for_each_version([](recording recorded) {
    const auto reply = wire::read_reply(recorded.frame("reply", frame_kind::reply)).value();
    CHECK(std::tuple(reply.attempt.value, reply.opens_stream, reply.headers_follow, reply.stream_credit) ==
          std::tuple(7u, true, true, 1u << 17));
    CHECK(std::string(reply.results.getAs<capnp::Text>()) == "results");
    check_load(reply.load);

    const auto failed = wire::read_reply(recorded.frame("reply.failure", frame_kind::reply)).value();
    const auto failure = failed.failed.value();
    CHECK(std::tuple(failure.code, failure.outcome, failure.advice) ==
          std::tuple(code::unavailable, rpc::attempt_outcome::redirected, rpc::retry_advice::do_not_retry));
    CHECK(std::tuple(failure.message, failure.owner.value, failure.retry_after) ==
          std::tuple("not here", 14u, 2s));
    CHECK(std::tuple(failure.is_final, failure.is_message_public) == std::tuple(true, true));
    const auto details = wire::details_of(failure);
    CHECK(std::string(details.as<wire::idl::Entry>().value().getKey()) == "reason");
    CHECK(failed.metadata.headers == metadata_list{{"region", "eu"}});
    CHECK(failed.metadata.trailers == metadata_list{{"cost", "7"}});
  });
}

TEST_CASE("recorded stream and control frames have the same fields") {
  for_each_version([](recording recorded) {
    const auto item = wire::read_item(recorded.frame("item", frame_kind::item)).value();
    CHECK(std::tuple(item.attempt.value, item.last) == std::tuple(7u, false));
    CHECK(std::string(item.content.getAs<capnp::Text>()) == "item");
    CHECK(wire::read_item(recorded.frame("item.last", frame_kind::item)).value().last);
    CHECK(wire::read_headers_frame(recorded.frame("item.headers", frame_kind::item)).value() ==
          metadata_list{{"region", "eu"}});
    const auto credit = wire::read_credit(recorded.frame("credit", frame_kind::credit));
    CHECK(std::tuple(credit.attempt.value, credit.bytes) == std::tuple(7u, 4096u));
    CHECK(wire::read_cancel(recorded.frame("cancel", frame_kind::cancel)).attempt.value == 7);
    CHECK(wire::read_ping(recorded.frame("ping", frame_kind::ping)).number == 5);
    CHECK(wire::read_pong(recorded.frame("pong", frame_kind::pong)).number == 5);
    CHECK(wire::read_go_away(recorded.frame("go_away", frame_kind::go_away)).reason == "draining");
    const auto query = wire::read_load_query(recorded.frame("load_query", frame_kind::load_query));
    CHECK(query.method == 9);
    CHECK(std::tuple(query.service, query.id) == std::tuple("shop.Cart", 6u));
    const auto response =
        wire::read_load_response(recorded.frame("load_response", frame_kind::load_response));
    CHECK(response.id == 6);
    check_load(response.load);
    const auto sync = wire::read_sync(recorded.frame("sync", frame_kind::sync));
    CHECK(std::ranges::equal(sync, sample_sync));
  });
}

}  // namespace

}  // namespace compatibility::frames
