// The codec for requests and replies. idl/troupe/call.capnp is the specification.
//
// A typical call has only a fixed header and a payload, which is built in the outgoing envelope and read in
// place from the received frame. Fields that most calls lack go into an extension. All attempts of a call
// send the same payload, each with its own header.
//
// String views returned by the read functions point into the message and are valid for its lifetime.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <capnp/message.h>

#include <troupe/error_details.hpp>
#include <troupe/ids.hpp>
#include <troupe/method_traits.hpp>
#include <troupe/principal.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>
#include <troupe/trace_context.hpp>

#include "base/rpc/acknowledgment.hpp"
#include "base/rpc/attempt_outcome.hpp"
#include "base/rpc/call_cost.hpp"
#include "base/rpc/load_report.hpp"
#include "base/rpc/metadata.hpp"
#include "base/rpc/shedding_priority.hpp"
#include "wire/message.hpp"
#include "wire/message_builder.hpp"

namespace troupe::wire {

// --- Requests ------------------------------------------------------------------------------------------

/// The longest timeout that a call can have. Longer ones are capped at this value.
inline constexpr duration max_timeout = std::chrono::hours(24);

/// Identifies a method of a service.
struct method_address {
  std::string_view service;
  std::uint64_t interface_id = 0;  // The Cap'n Proto id of the interface that declares the method.
  std::uint16_t ordinal = 0;       // The method's ordinal in that interface.
};

/// Returns the number by which a request names its service.
inline std::uint64_t service_key_of(std::string_view service) { return hash_of(service); }

/// The request fields that are written separately for each attempt.
struct attempt_head {
  attempt_id attempt;  // Unique on the connection.
  call_id call;        // The same in all attempts of a call.
  std::uint8_t number = 1;
  rpc::criticality criticality = rpc::criticality::normal;
  /// A replica with at least this many requests in flight may return the request unexecuted, so that the
  /// caller can pick another. 0 disables this.
  std::uint32_t redirect_threshold = 0;
  /// The time until the deadline. The sender writes at least 1 us, and the receiver caps the value at 24 h.
  duration remaining{0};
  /// The initial flow-control window of the response stream, in bytes. 0 if the method has no stream.
  std::uint32_t stream_credit = 0;
  /// The send time on the sender's clock, in microseconds modulo 2^32. 0 if unknown.
  std::uint32_t sent_micros = 0;
  /// For a nested call, the time since the top-level call started. It is capped at about 71 min on the wire.
  duration chain_age{0};
  /// True if the target service is itself waiting for this call (A calls B, which calls A). The server then
  /// admits the request even at its concurrency limit, to avoid a deadlock.
  bool admit_cycle = false;
};

/// A virtual actor's handler or hook that is waiting for a call. See `WaitingTurn` in call.capnp.
struct waiting_turn {
  std::uint64_t id = 0;
  std::string actor;
  bool blocks_handoff = false;
};

/// Identifies a call to a virtual actor across its attempts. `Deduplication` in call.capnp defines the
/// fields.
struct deduplication {
  std::uint64_t router = 0;
  std::uint64_t sequence = 0;
  rpc::acknowledgment earlier{};
  std::uint32_t lost_attempts = 0;
  duration age{0};
  std::uint64_t delivery = 0;
  std::string_view sender_node, sender_principal;
};

struct request_head {
  std::uint64_t service_key = 0;
  method_id method_key;
  attempt_head attempt;
  std::string_view chain;              // The services waiting for this call; see base/rpc/call_chain.hpp.
  std::string_view background_caller;  // See `request_envelope::set_background_caller`.
  std::uint16_t origin_hash = 0;       // Identifies the top-level caller and method. 0 in a top-level call.
  rpc::assigned_priority shedding_priority;
  float cost = rpc::no_cost;  // As the sender has stated it, within the bounds.
  bool has_user = false;      // If true, decode the user with `read_user`.
  /// If a gateway forwarded the call, the original caller as claimed by the gateway. Otherwise empty.
  std::string_view on_behalf_of;
  std::string_view layout;  // See message_converter.hpp. Empty unless the method was imported.
  rpc::trace_context trace;
  capnp::AnyPointer::Reader params;  // Read in place. Null if the message has a `defect`.
};

/// Builds an outgoing request.
class request_envelope {
 public:
  /// Initializes the request. Must be called once, before any other member function.
  void begin(const method_address& method);
  /// Like `begin`, but copies all fields from `other`.
  void begin_copy(request_envelope& other);
  capnp::AnyPointer::Builder params() {
    return (adopted_payload_ ? *adopted_payload_ : payload_).getRoot<capnp::AnyPointer>();
  }
  /// Makes the root of `built` the parameters, without a copy. Nothing else may use `built` afterward.
  void adopt_params(std::shared_ptr<capnp::MessageBuilder> built) { adopted_payload_ = std::move(built); }
  /// See `message_builder::reserve`. Must be called before `params`.
  void reserve(size_hint& hint) { payload_.reserve(hint); }
  /// Sets the request's key-value metadata. May be called at most once.
  void set_metadata(std::span<const std::pair<std::string, std::string>> entries);
  /// Sets the identity of the caller that made the top-level call. May be called at most once.
  void set_origin_identity(std::string_view origin_identity);
  /// Sets the call chain (the services that are waiting for this call) to `parent_chain` followed by
  /// `service`, and returns the new chain. `origin` is a hash that identifies the original caller; the
  /// receiver reads it as `request_head::origin_hash`. May be called at most once.
  std::string_view set_chain(std::string_view parent_chain, std::string_view service, std::uint16_t origin);
  /// Names the calling service, for metrics, if none of its requests waits for this call. The call chain
  /// stays empty, so do not also call `set_chain`.
  void set_background_caller(std::string_view service);
  /// Marks the request as forwarded by a gateway on behalf of `principal`. May be called at most once.
  void set_on_behalf_of(std::string_view principal);
  /// States the cost of the call, which overrides that of an annotated parameter.
  void set_cost(float cost);
  /// Sets the caller's layout of an imported method; see message_converter.hpp. May be called at most once.
  void set_layout(std::string_view layout);
  /// Sets or replaces the time until the deadline of the whole call, including its streams.
  void set_client_timeout(duration remaining);
  bool is_forwarded() const { return forwarded_origin_ != 0; }
  /// Sets or replaces the call's end user. REQUIRES: `user` is valid.
  void set_user(const end_user& user);
  std::optional<end_user> user() const;
  /// Sets or replaces the fields by which a virtual actor recognizes a retry.
  void set_deduplication(const deduplication& fields);
  bool has_deduplication() const;
  /// Sets or replaces the turns of virtual actors that are waiting for this call.
  void set_waiting_turns(std::span<const waiting_turn> turns);
  /// Returns a hash that identifies the original caller of a nested or forwarded call, or 0 for any other
  /// call.
  std::uint64_t origin_hash() const { return is_forwarded() ? forwarded_origin_ : header_.origin_hash; }
  void set_shedding_priority(rpc::assigned_priority priority) { header_.shedding_priority = priority.value; }
  rpc::assigned_priority shedding_priority() const { return {header_.shedding_priority}; }
  /// Writes the request fields that can differ between the attempts of a call. Called once for each attempt.
  void stamp(const attempt_head& head, const rpc::trace_context& trace);

  /// Returns the request as it is now. The result is valid until the envelope is changed.
  outgoing_message message() {
    return outgoing_message(
        header_, chain_, extension_ ? extension_->segments() : nullptr,
        adopted_payload_ ? adopted_payload_->getSegmentsForOutput() : payload_.segments());
  }

 private:
  request_header header_;
  std::string chain_;
  std::uint64_t forwarded_origin_ = 0;          // A hash of the principal of `set_on_behalf_of`.
  std::unique_ptr<message_builder> extension_;  // Null until one of its fields is set.
  message_builder payload_;
  std::shared_ptr<capnp::MessageBuilder> adopted_payload_;  // If set, it replaces `payload_`.
};

// The following functions require `source` to be a request frame.

/// Decodes a request's header fields. Returns `invalid_argument` if the request is malformed.
result<request_head> read_request(const message& source);
/// Like `read_request`, but throws `kj::Exception`. For callers that already catch exceptions from opening
/// the message.
request_head read_request_head(const message& source);
/// Decodes the end user that the sender claims. Returns `invalid_argument` if it is malformed or invalid.
result<end_user> read_user(const message& source);

// The remaining fields are read on demand. These functions throw `kj::Exception` if the field is malformed.

/// Returns the identity of the top-level caller, as claimed by the sender, or an empty string if it is unset.
std::string_view read_origin_identity(const message& source);
/// Returns the fields by which a virtual actor recognizes a retry, or nothing if the request has none.
std::optional<deduplication> read_deduplication(const message& source);
/// Returns the turns of virtual actors that are waiting for the request, as claimed by the sender.
std::vector<waiting_turn> read_waiting_turns(const message& source);
/// Returns the first metadata value for `key`, or an empty string if it has none.
std::string_view read_metadata(const message& source, std::string_view key);
/// Returns all metadata values for `key`, in order.
std::vector<std::string_view> read_metadata_values(const message& source, std::string_view key);
/// Returns a copy of all metadata entries that have a key.
metadata_list read_all_metadata(const message& source);
/// Returns by how much the deadline of `set_client_timeout` is later than the request's, or nothing if the
/// request has no such deadline.
std::optional<duration> read_client_deadline_offset(const message& source);

// --- Replies -------------------------------------------------------------------------------------------

struct failure {
  troupe::code code = code::unknown;                              // Never `ok`.
  rpc::attempt_outcome outcome = rpc::attempt_outcome::rejected;  // Never `never_sent`.
  rpc::retry_advice advice = rpc::retry_advice::may_retry;
  std::string_view message;
  node_id owner{};  // If a call to a virtual actor was redirected, the node that owns the actor.
  std::uint64_t details_type = 0;        // The type id of the method's typed error, or 0 without one.
  std::span<const std::byte> details{};  // The encoded typed error, not validated; see `details_of`.
  /// If positive, the caller's rate limit rejected the request, and admits the next one after this time.
  duration retry_after{0};
  /// If true, the caller must not retry, although the request may not have been executed. Every replica would
  /// or should respond in the same way, as to a request that is denied, invalid or rate limited. A handler's
  /// error is final if one of the handler's own calls has failed after a retry.
  bool is_final = false;
  bool is_message_public = false;  // See `call_error::is_message_public`.
};

/// Returns a copy of the failure's typed error. The copy is empty if that is absent, malformed or too
/// large, so that the caller still receives the code and the message.
error_details details_of(const failure& source);

struct reply {
  attempt_id attempt;
  rpc::load_report load;
  std::optional<failure> failed;    // Empty if the reply has results.
  bool opens_stream = false;        // If true, stream items and a final reply follow.
  bool headers_follow = false;      // If true, the stream's headers are not in this reply.
  std::uint32_t stream_credit = 0;  // The initial flow-control window for the client's upload, in bytes.
  rpc::response_metadata metadata;
  capnp::AnyPointer::Reader results;  // Read in place. Throws `kj::Exception` if malformed.
};

/// The codec for the load report in the header of replies and load responses.
/// Durations are written in microseconds and saturate at 2^32 - 1. The age of the report itself is not
/// transmitted. The load metrics are the text of the message.
void write_load(reply_header& header, const rpc::load_report& report);
rpc::load_report read_load(const reply_header& header, std::string_view metrics);

/// Builds an outgoing reply.
class reply_envelope {
 public:
  void set_attempt_id(attempt_id attempt) { header_.common.id = attempt.value; }
  /// See `message_builder::reserve`. Must be called before `results`.
  void reserve(size_hint& hint) { payload_.reserve(hint); }
  capnp::AnyPointer::Builder results() { return payload_.getRoot<capnp::AnyPointer>(); }
  /// Replaces any results or failure with empty results.
  capnp::AnyPointer::Builder reset_results();
  /// Frees the results, and returns the place for new ones.
  capnp::AnyPointer::Builder renew_results();
  /// Sets or replaces the failure. A reply that has one is sent without its results.
  void fail(const failure& cause);
  /// Adds the response's headers and trailers. `fail` and `reset_results` remove them, so call this last.
  void set_metadata(const metadata_list& headers, const metadata_list& trailers);
  void set_load(const rpc::load_report& report);
  rpc::load_report load() const;
  /// Marks this reply as the initial response of a stream. `credit` is the initial flow-control window for
  /// the client's upload, in bytes.
  void open_stream(std::uint32_t credit = 0) {
    header_.common.flags |= common_header::opens_stream;
    header_.stream_credit = credit;
  }
  /// Marks the initial response of a stream as one whose headers are sent later, if at all.
  void defer_headers() { header_.common.flags |= common_header::headers_follow; }
  /// Returns the failure set by `fail`, if any. Its views are valid until the failure is replaced.
  std::optional<failure> failed() const;

  /// Returns the reply as it is now. The result is valid until the envelope is changed.
  outgoing_message message() { return message_with_results_of(*this); }
  /// Like `message`, but refers to the results of `other`, and reads nothing else of it.
  outgoing_message message_with_results_of(reply_envelope& other) {
    return outgoing_message(header_, load_metrics_, extension_ ? extension_->segments() : nullptr,
                            has_failed_ ? nullptr : other.payload_.segments());
  }
  /// The size of the reply's segments. It includes results that a failure has replaced, which stay allocated.
  std::size_t allocated_bytes() const {
    return payload_.allocated_bytes() + (extension_ ? extension_->allocated_bytes() : 0);
  }

 private:
  reply_header header_;
  std::string load_metrics_;
  std::unique_ptr<message_builder> extension_;  // Null unless the reply has a failure or metadata.
  message_builder payload_;
  bool has_failed_ = false;
};

/// Decodes a reply; `source` must be a reply frame. Returns `invalid_argument` if it is malformed. If the
/// message failed validation (see `message::defect`) and does not open a stream, its results are replaced by
/// a `data_loss` failure.
result<reply> read_reply(const message& source);

/// Returns true if `results` is null, or a struct whose fields all have their default values.
bool is_default_value(capnp::AnyPointer::Reader results);

/// Appends the frame that carries a stream's headers after its initial response.
void append_headers_frame(std::vector<std::byte>& output, attempt_id attempt, const metadata_list& headers);
/// Decodes such a frame, which is an item with an extension. Returns `invalid_argument` if it is malformed.
result<metadata_list> read_headers_frame(const message& source);

}  // namespace troupe::wire
