// Requests and replies: what stands beside the parameters and the results of a call, as values, and the
// envelopes that they leave in. `Request` and `Reply` of idl/troupe/call.capnp are the specification.
//
// Parameters, results and metadata are never copied: they are built in the envelope that leaves, and read in
// the frame that arrived. A request's envelope is stamped anew for each attempt.
//
// Texts that are read point into the message, and live as long.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <capnp/any.h>
#include <capnp/message.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/detail/rpc/shedding_level.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/detail/wire/message_builder.hpp>
#include <troupe/rpc/criticality.hpp>
#include <troupe/rpc/idempotency.hpp>
#include <troupe/rpc/trace_context.hpp>

namespace troupe::wire {

// --- Requests ------------------------------------------------------------------------------------------

/// More counts as so much.
inline constexpr duration time_allowed_max = std::chrono::hours(24);

/// Which method of which service is called.
struct method_address {
  std::string_view service;
  std::uint64_t interface_id = 0;  // Cap'n Proto's, of the interface that declares the method
  std::uint16_t ordinal = 0;       // of the method, there
};

/// What each attempt of a call says of itself.
struct attempt_head {
  attempt_id attempt;  // unique on the link
  call_id call;        // the same in every attempt
  std::uint8_t number = 1;
  rpc::criticality criticality = rpc::criticality::normal;
  std::uint32_t bounce_at = 0;      // 0: never; the only thing to say over a link without feature::redirects
  duration remaining{0};            // read: at most 24 h; written: at least 1 us
  std::uint32_t stream_credit = 0;  // what a stream of results begins with; written: 0 where there is none
  std::uint32_t sent = 0;           // when, in us by its sender's clock, modulo 2^32; 0: it does not tell
  duration age{0};                  // since the outermost call of its chain was made; written: at most 71 min
  bool comes_back = false;          // to a service that waits for it, and lets it in for that
};

struct request_head {
  method_address method;
  attempt_head attempt;
  std::string_view chain;    // as rpc/call_chain.hpp has it
  std::uint16_t origin = 0;  // a number for the outermost call of that; 0: it is this one
  rpc::assigned_level level;
  std::string_view on_behalf_of;  // the principal that a gateway claims; empty: the sender itself
  rpc::trace_context trace;
  capnp::AnyPointer::Reader params;  // in place: reading them throws kj::Exception where they are nonsense
};

/// A request that is being built.
class request_envelope {
 public:
  request_envelope() : message_(kj::arrayPtr(scratch_.data(), scratch_.size())) {}
  request_envelope(const request_envelope&) = delete;
  request_envelope& operator=(const request_envelope&) = delete;

  /// Once, first.
  void begin(const method_address& to);
  /// The same, with all that the other one says.
  void begin_as(const request_envelope& other);
  capnp::AnyPointer::Builder params() { return request_.getParams(); }
  /// Once at most.
  void set_metadata(std::span<const std::pair<std::string, std::string>> entries);
  /// The same.
  void set_first_caller(std::string_view who);
  /// The same: the services whose handlers wait for it, `above` and one more, and the number for the
  /// outermost call. Gives all of them, as rpc/call_chain.hpp has it.
  std::string_view set_chain(std::string_view above, std::string_view last, std::uint16_t origin);
  /// Once at most. Marks the request as forwarded by a gateway, for `principal`.
  void set_on_behalf_of(std::string_view principal);
  bool is_forwarded() const { return request_.asReader().hasOnBehalfOf(); }
  /// Identifies the original caller of a nested or forwarded call; 0 for any other.
  std::uint64_t origin_hash() const;
  void set_level(rpc::assigned_level level) { request_.setSheddingPriority(level.value); }
  rpc::assigned_level level() const { return {request_.asReader().getSheddingPriority()}; }
  /// As often as there are attempts.
  void stamp(const attempt_head& what, const rpc::trace_context& trace);

  capnp::MessageBuilder& message() { return message_; }

 private:
  // Cap'n Proto wants it zeroed. Parameters of 256 bytes fit, and so does a call into the allocator's cache
  // (1,032 bytes in glibc): beyond it, making and freeing one costs 100 ns more.
  std::array<capnp::word, 50> scratch_{};
  message_builder message_;
  idl::Request::Builder request_ = nullptr;  // from `begin` on
};

// REQUIRES of all: `from` is a request.

/// Errors: invalid_argument for one that cannot be read.
result<request_head> read_request(const message& from);
/// The same, where what guards the message's opening guards this, too: throws kj::Exception.
request_head head_of(const message& from);
// The rest is read in place, when it is asked for. Throws kj::Exception where the caller sent nonsense.

/// As it claims; empty where it says nothing.
std::string_view first_caller_of(const message& from);
/// The value for `key`; empty where there is none.
std::string_view metadata_of(const message& from, std::string_view key);

// --- Replies -------------------------------------------------------------------------------------------

/// What became of a request that has no results.
enum class ending : std::uint8_t {
  refused,   // no code of the service has seen it: it may go elsewhere
  bounced,   // the same, as it met `attempt_head::bounce_at` others
  executed,  // its handler says so
  abandoned  // its handler was ended before it said anything: nobody knows how far it came
};

struct failure {
  troupe::code code = code::unknown;  // never ok
  ending how = ending::refused;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;
  std::string_view text;
  node_id owner{};  // of the virtual actor that it was for, where it bounced for that
};

struct reply {
  attempt_id attempt;
  rpc::load_report load;
  std::optional<failure> failed;      // else there are results
  bool opens = false;                 // a stream: items follow, and another reply
  std::uint32_t stream_credit = 0;    // what a stream of parameters begins with
  capnp::AnyPointer::Reader results;  // in place: reading them throws kj::Exception where they are nonsense
};

/// A reply that is being built.
class reply_envelope {
 public:
  reply_envelope();
  reply_envelope(const reply_envelope&) = delete;
  reply_envelope& operator=(const reply_envelope&) = delete;

  void answers(attempt_id attempt) { reply_.setAttemptId(attempt.value); }
  capnp::AnyPointer::Builder results() { return reply_.getResults(); }
  /// In place of whatever results there were, which keep their room.
  void fail(const failure& what);
  void set_load(const rpc::load_report& what);
  rpc::load_report load();
  /// The results are the head of a stream. `credit`: for what its caller sends.
  void open_stream(std::uint32_t credit = 0) {
    reply_.setOpensStream(true);
    reply_.setStreamCredit(credit);
  }
  /// After `fail`; its text lives as long as this.
  std::optional<failure> failed();

  capnp::MessageBuilder& message() { return message_; }

 private:
  // Results of 72 bytes fit.
  std::array<capnp::word, 24> scratch_{};
  message_builder message_;
  idl::Reply::Builder reply_;
};

/// REQUIRES: `from` is a reply. Errors: invalid_argument for one that cannot be read. A final reply whose
/// results failed validation reads as a failure with the code data_loss.
result<reply> read_reply(const message& from);

}  // namespace troupe::wire
