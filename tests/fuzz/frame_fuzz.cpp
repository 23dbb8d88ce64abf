// Fuzzes the bytes received on a connection. `wire::frame_splitter` splits them into frames, and each frame
// is decoded as a server or a client would decode it.
//
// The first byte of an input selects how many of the remaining bytes each simulated socket read returns. The
// bytes are also split with reads of unlimited size, and both runs must produce the same frames.
#include <algorithm>
#include <cmath>
#include <cstring>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/any.h>

#include <troupe/call.capnp.h>
#include <troupe/gossip.capnp.h>

#include "base/rpc/load_metrics.hpp"
#include "expect.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "wire/call.hpp"
#include "wire/control_frames.hpp"
#include "wire/frame.hpp"
#include "wire/hello.hpp"
#include "wire/kj_errors.hpp"
#include "wire/message.hpp"
#include "wire/stream.hpp"
#include "wire/text.hpp"

namespace {

using namespace troupe;
using fuzz::expect;

// The size limit is small so that fuzzed inputs can exceed it.
constexpr wire::frame_limits limits{.max_message_size = 8u << 10, .max_nesting_depth = 64};

struct split_result {
  std::vector<wire::frame> frames;
  std::optional<code> failure;
};

split_result split(std::span<const std::byte> bytes, std::size_t read_size) {
  wire::frame_splitter splitter(limits);
  splitter.complete_handshake();
  split_result output;
  while (!bytes.empty() && !output.failure) {
    const auto buffer = splitter.read_buffer();
    expect(!buffer.empty(), "the read buffer is not empty");
    const auto size = std::min({read_size, bytes.size(), buffer.size()});
    std::memcpy(buffer.data(), bytes.data(), size);
    bytes = bytes.subspan(size);
    if (const auto status = splitter.commit(size, output.frames); !status)
      output.failure = status.error().code;
  }
  return output;
}

void expect_equal(const split_result& a, const split_result& b) {
  expect(a.failure == b.failure, "the error does not depend on the read size");
  expect(a.frames.size() == b.frames.size(), "the number of frames does not depend on the read size");
  for (std::size_t i = 0; i < a.frames.size(); ++i) {
    const auto& left = a.frames[i].words;
    const auto& right = b.frames[i].words;
    expect(!left.empty() && left.size() <= limits.max_message_words(), "a frame is within the size limit");
    expect(left.size() == right.size() && std::memcmp(left.data(), right.data(), left.size_bytes()) == 0,
           "the frame contents do not depend on the read size");
  }
}

// Storing to a volatile variable prevents the optimizer from removing reads whose values are unused.
volatile std::uint64_t sink;
void consume(std::uint64_t value) { sink = sink + value; }
void consume(std::string_view text) {
  for (const char character : text) consume(static_cast<std::uint64_t>(character));
}

/// Encodes `payload` as a handshake frame, and returns the frame parsed as a receiver would parse it.
template <class Payload>
wire::message_ptr round_trip(const Payload& payload) {
  auto decoded = wire::open(wire::copy_to_frame(wire::handshake_frame(payload)), wire::frame_limits{});
  expect(static_cast<bool>(decoded), "a decoded frame can be encoded and opened again");
  return std::move(*decoded);
}

void check_hello(const wire::message& message) {
  const auto decoded = wire::read_hello(message);
  if (!decoded) return;
  expect(decoded->cluster.size() <= 64 && decoded->name.size() <= 64,
         "the names in a hello are within the length limit");
  expect(decoded->version != wire::protocol_version || decoded->from.node, "a hello has a node id");
  const auto copy = wire::read_hello(*round_trip(*decoded));
  expect(copy && copy->version == decoded->version && copy->cluster == decoded->cluster &&
             copy->name == decoded->name && copy->from == decoded->from,
         "a hello survives a round trip");
  expect(decoded->version != wire::protocol_version || copy->features == decoded->features,
         "the features of a hello survive a round trip");
  (void)wire::negotiate(*decoded, {.cluster = "fuzz", .from = {{1}, {1}}, .name = "node-1"});
}

void check_welcome(const wire::message& message) {
  const auto decoded = wire::read_welcome(message);
  if (!decoded) return expect(decoded.error().code != code::ok, "a rejection has an error code");
  expect(decoded->name.size() <= 64, "the name in a welcome is within the length limit");
  expect(wire::read_welcome(*round_trip(*decoded)).value().name == decoded->name,
         "a welcome survives a round trip");
  (void)wire::negotiate(*decoded, {.cluster = "fuzz", .from = {{1}, {1}}, .name = "node-1"});
}

/// Runs `check`, which may throw because Cap'n Proto finds a malformed field only when the field is read.
template <class Check>
void check_lazy_field(Check check) {
  (void)wire::catch_kj_errors("fuzz", check);
}

void check_request_extension(const wire::message& message, const wire::request_head& head) {
  consume(head.on_behalf_of);
  // `read_user` returns an error instead of throwing, so an exception here is a finding.
  const auto user_status = wire::catch_kj_errors("fuzz", [&] {
    const auto user = wire::read_user(message);
    expect(!user || (head.has_user && user->validate()), "a decoded end user is present and valid");
  });
  expect(static_cast<bool>(user_status), "reading the end user does not throw");
  check_lazy_field([&] { consume(wire::read_metadata(message, "region")); });
  check_lazy_field([&] { consume(wire::read_all_metadata(message).size()); });
  check_lazy_field([&] {
    const auto offset = wire::read_client_deadline_offset(message).value_or(0s);
    expect(offset >= -24h && offset <= 24h * 366, "a stream's deadline cannot overflow");
  });
  check_lazy_field([&] { consume(wire::read_origin_identity(message)); });
  check_lazy_field([&] {
    const auto fields = wire::read_deduplication(message);
    if (!fields) return;
    expect(fields->age >= 0s && fields->age <= 24h, "the age of a call is between 0 and 24 hours");
    consume(fields->router ^ fields->sequence ^ fields->earlier.oldest_open ^ fields->earlier.settled.end ^
            fields->lost_attempts ^ fields->delivery);
    consume(fields->sender_node);
    consume(fields->sender_principal);
  });
  check_lazy_field([&] {
    const auto turns = wire::read_waiting_turns(message);
    expect(turns.size() <= 64, "the number of waiting turns is bounded");
    for (const auto& turn : turns) expect(turn.actor.size() <= 256, "the name of a waiting actor is bounded");
  });
}

void check_request(const wire::message& message) {
  const auto request = wire::read_request(message);
  if (!request) return;
  const auto& head = *request;
  consume(head.attempt.attempt.value ^ head.attempt.call.value ^ head.service_key ^
          head.method_key.interface_id ^ head.method_key.ordinal);
  expect(head.attempt.remaining >= 0s && head.attempt.remaining <= 24h,
         "the remaining time is between 0 and 24 hours");
  expect(head.attempt.criticality <= rpc::criticality::critical, "the criticality is a valid enumerator");
  expect(head.attempt.stream_credit > 0, "a stream has some initial credit");
  consume(head.chain);
  consume(head.trace.high);
  check_request_extension(message, head);
  // Request parameters can have any type. Read them as a `Sync` struct, because that type exercises strings,
  // structs and lists.
  const auto params = request->params;
  consume(params.targetSize().wordCount);
  for (const auto member : params.getAs<wire::idl::Sync>().getUpdates()) {
    consume(wire::view_of(member.getName()));
    for (const auto service : member.getRegistration().getServices())
      consume(wire::view_of(service.getName()));
  }
  // Copy the parameters into a new request, as a call to a service in the same process does.
  wire::request_envelope copy;
  copy.begin({"shop.Cart", head.method_key.interface_id, head.method_key.ordinal});
  copy.params().set(params);
  copy.stamp(head.attempt, head.trace);
  consume(wire::copy_to_frame(copy.message()).words.size());
}

void consume(const rpc::load_report& load) {
  expect(load.recent.queue_delay >= 0s && load.recent.service_time >= 0s && load.recent.age >= 0s,
         "the durations in a load report are not negative");
  expect(std::isfinite(load.recent.concurrency), "the concurrency in a load report is finite");
  constexpr auto known_flags = rpc::load_flag::overloaded_and_draining | rpc::load_flag::shed;
  expect((load.flags | known_flags) == known_flags, "a load report has only known flags");
  for (const double work : {load.in_flight, load.caller_in_flight})
    expect(std::isfinite(work) && work >= 0, "the work in a load report is finite and not negative");
  consume(std::uint64_t{load.workers});
}

void check_response_entries(const metadata_list& entries) {
  metadata_list copy;
  for (const auto& [key, value] : entries)
    expect(static_cast<bool>(rpc::add_response_entry(copy, key, value)),
           "received metadata is valid and bounded");
}

void check_reply(const wire::message& message) {
  const auto reply = wire::read_reply(message);
  if (!reply) return;
  consume(reply->attempt.value);
  consume(reply->load);
  check_response_entries(reply->metadata.headers);
  check_response_entries(reply->metadata.trailers);
  if (reply->failed) {
    expect(reply->failed->code != code::ok, "a failure has an error code");
    const auto outcome = reply->failed->outcome;
    expect(outcome != rpc::attempt_outcome::never_sent && outcome <= rpc::attempt_outcome::responded,
           "a failure has an outcome that a server can report");
    expect(reply->failed->retry_after >= 0s && reply->failed->retry_after <= 24h,
           "the time until a retry is between 0 and 24 hours");
    wire::reply_envelope copy;
    copy.fail(*reply->failed);
    expect(copy.failed()->outcome == outcome && copy.failed()->is_final == reply->failed->is_final,
           "a failure keeps its outcome when it is forwarded");
    consume(reply->failed->message);
    if (const auto details = wire::details_of(*reply->failed)) {
      expect(details.bytes().size() <= error_details::max_bytes, "error details are within their size limit");
      expect(details.content().targetSize().wordCount * sizeof(capnp::word) <= details.bytes().size(),
             "error details are no larger than their encoding");
    }
  } else {
    const auto results = reply->results;
    consume(results.targetSize().wordCount);
    consume(wire::view_of(results.getAs<wire::idl::Failure>().getMessage()));
  }
}

void check_load_response(const wire::message& message) {
  const auto response = wire::read_load_response(message);
  for (rpc::load_metric_reader metrics(response.load.metrics); const auto metric = metrics.next();)
    consume(metric->name);
  consume(response.load);
}

/// Checks that the header of a partial message, which is read before validation, agrees with the whole
/// message.
void check_header(const wire::message& message) {
  const auto words = message.source_frame().words;
  expect(wire::peek_header(words.first(2)).kind == message.kind(), "the kind can be read from a prefix");
  const auto attempt = wire::peek_attempt(words.first(2));
  expect(!attempt || attempt->value == message.common().id, "the attempt id can be read from a prefix");
  expect(message.text().size() < message.bytes(), "the text is within its frame");
  consume(message.text());
}

void check_frame(const wire::message& message) {
  using kind = wire::frame_kind;
  switch (message.kind()) {
    case kind::hello:
      return check_hello(message);
    case kind::welcome:
    case kind::rejection:
      return check_welcome(message);
    case kind::request:
      return check_request(message);
    case kind::reply:
      return check_reply(message);
    case kind::cancel:
      return consume(wire::read_cancel(message).attempt.value);
    case kind::ping:
      return consume(wire::read_ping(message).number);
    case kind::pong:
      return consume(wire::read_pong(message).number);
    case kind::go_away:
      return expect(wire::read_go_away(message).reason.size() <= wire::max_reason_bytes,
                    "a reason is bounded");
    case kind::load_query:
      return consume(wire::read_load_query(message).service);
    case kind::load_response:
      return check_load_response(message);
    case kind::item:
      if (const auto headers = wire::read_headers_frame(message)) check_response_entries(*headers);
      if (const auto item = wire::read_item(message))
        consume(item->attempt.value ^ item->content.targetSize().wordCount);
      return;
    case kind::credit:
      return consume(wire::read_credit(message).attempt.value ^ wire::read_credit(message).bytes);
    case kind::sync:
      return void(membership::decode_sync(wire::read_sync(message), membership::cluster_hash("fuzz")));
    case kind::unknown:
      return;  // A real receiver would close the connection.
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto bytes = std::as_bytes(std::span(data + 1, size - 1));
  const auto split_output = split(bytes, std::size_t{1} + data[0]);
  expect_equal(split_output, split(bytes, bytes.size()));
  for (const auto& frame : split_output.frames) {
    consume(wire::peek_attempt(frame.words).value_or(attempt_id{}).value);
    const auto message = wire::open(frame, limits);
    if (!message) continue;
    check_header(**message);
    // The frame decoders return errors, but Cap'n Proto reads parameters and results lazily and throws if
    // they are malformed.
    (void)wire::catch_kj_errors("fuzz", [&] { check_frame(**message); });
  }
  return 0;
}
