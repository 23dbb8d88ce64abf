// The client-side state of one call: the request envelope with its parameters, the routing options, and
// eventually the response or the error.
//
// The call is not thread-safe. The stub owns it until it is submitted, the router owns it on the event loop
// until it completes, and the caller owns it after that.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <capnp/any.h>

#include <troupe/call_error.hpp>
#include <troupe/detail/pool_allocator.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "router/calls/call.hpp"
#include "router/received_metadata.hpp"
#include "runtime/budget.hpp"
#include "runtime/run_queue.hpp"
#include "wire/call.hpp"

namespace troupe {
struct actor_key;
}
namespace troupe::runtime {
class output_gate;
class repeat_guard;
}  // namespace troupe::runtime

namespace troupe::router {

/// Adds an entry, in place of those that have the same key.
void set_metadata(metadata_list& entries, std::string key, std::string value);

/// Decides whether a response or stream item of size `bytes` may be received. It runs on the event loop,
/// repeatedly, while a large message arrives from another node. If it returns an error, the message is
/// discarded and the call or stream fails with that error. It must not block or throw.
using partial_admission = std::function<result<void>(std::size_t bytes)>;

class incoming_stream;
class outgoing_call;
using call_ptr = std::shared_ptr<outgoing_call>;

class outgoing_call final : public runtime::completed_call, public subject_source {
 public:
  /// Creates a call, reusing the memory of an earlier call if possible.
  static call_ptr make() {
    return std::allocate_shared<outgoing_call>(detail::pool_allocator<outgoing_call>());
  }
  outgoing_call() = default;
  outgoing_call(const outgoing_call&) = delete;
  outgoing_call& operator=(const outgoing_call&) = delete;

  // --- Set by the stub --------------------------------------------------------------------------------

  /// Sets the service and method to call. Must be called exactly once, before any other member function. The
  /// service and method names must outlive the call, so they must be literals or be owned by `name_storage`.
  void init(const wire::method_address& address, std::string_view method);
  capnp::AnyPointer::Builder params() { return envelope_.params(); }
  wire::request_envelope& envelope() { return envelope_; }
  /// Sets or replaces the end user. Fails the call if `user` is invalid.
  void set_user(const end_user& user);

  call_spec spec;
  /// Set by the router, which may receive the cancellation before it receives the call.
  bool is_cancelled = false;
  /// Set by `finish` to unblock `wait`.
  std::atomic<bool> is_finished{false};
  /// True if client interceptors are waiting for the outcome, which they get before the caller does.
  bool is_intercepted = false;
  /// True if a copy of the unsent call was discarded or stored as a message, which excuses the other copies.
  std::atomic<bool> is_discarded{false};
  bool forwards_errors = false;  // see `call::forward_errors`
  /// The index of the call's router, plus 1. The channel sets it when the call is first submitted or
  /// cancelled.
  std::atomic<std::uint8_t> router_number{0};
  actor_key (*key_of)(capnp::AnyPointer::Reader params) = nullptr;  // see `method_descriptor::key`
  std::string key_text;  // the virtual actor's key for `read_subject`, if `key_of` is null
  metadata_list metadata;
  time_point client_deadline = never;        // see `context::client_deadline`
  std::shared_ptr<const void> name_storage;  // owns the strings of `spec`, unless they are static
  /// Receives the items of a streaming method, and is null for other methods. If the replica responds without
  /// opening a stream, this stream ends with no items.
  std::shared_ptr<incoming_stream> response_stream;
  /// Null unless the call is a broadcast. The router then adds one call for each replica.
  std::unique_ptr<std::vector<call_ptr>> replica_calls;
  /// Set by a caller that reserves the memory for the response itself.
  std::unique_ptr<const partial_admission> admission;
  /// The router sets this flag if the call fails after a retry, or with a final error. It may be null.
  std::shared_ptr<std::atomic<bool>> failed_after_retry;
  /// If set, the call is sent only once this gate is open. If it does not open in time, the call fails.
  std::shared_ptr<runtime::output_gate> gate;
  /// If set, it decides whether the call is sent, unless it goes to a virtual actor with an idempotency key.
  std::shared_ptr<runtime::repeat_guard> guard;

  /// `on_done` runs on the actor that owns this queue, or on the event loop if the queue is null.
  std::shared_ptr<runtime::run_queue> completion_queue;
  std::function<void(call_ptr)> on_done;

  // --- Used by the router -----------------------------------------------------------------------------

  time_point started{};
  std::uint64_t sequence = 0;       // see `wire::deduplication`; 0 if the router has not numbered the call
  call_id id;                       // set when the router starts the call
  node_id replica;                  // the replica that responded, or else the last one tried
  runtime::permit response_memory;  // see `admit_partial`

  /// Reserves `bytes` for a large response or stream item that is arriving: through `admission` if the caller
  /// has set it, and otherwise from the node's `memory`. Returns `resource_exhausted` if they do not fit.
  result<void> admit_partial(std::size_t bytes, const runtime::budget_ptr& memory);
  call_subject read_subject() override;
  /// Stores the metadata of the reply that ends the call. Call it before `succeed` or `fail`.
  void receive_final_metadata(rpc::response_metadata received);
  /// The router calls either `succeed` or `fail`, once, and then `finish`. If the response opens a stream,
  /// the stream must be opened before `succeed` is called.
  void succeed(wire::message_ptr message, capnp::AnyPointer::Reader results);
  void fail(call_error reason);
  /// Builds an error that names this call's service and method. If the router has started the call, the error
  /// conservatively has `may_have_executed` set. The router clears that flag if no attempt can have executed.
  call_error make_error(code code, std::string message) const;
  /// Delivers the result to the caller by running or scheduling `on_done`, or by unblocking `wait`.
  static void finish(call_ptr call);
  /// Returns an unsent copy of this call, which continues the same stream if there is one. The copy's
  /// `on_done` does nothing.
  call_ptr clone();
  /// Returns true if a replica has opened the response stream. If this call resumes an interrupted stream,
  /// the earlier calls for that stream count too.
  bool has_stream_started() const;
  /// Runs `on_done`. Called by the actor that owns `completion_queue`.
  void resume(std::shared_ptr<runtime::completed_call> self) override;

  // --- Read by the caller after completion ------------------------------------------------------------

  const std::unique_ptr<call_error>& failure() const { return failure_; }
  /// Returns the results. Reading them throws `kj::Exception` if the peer sent malformed data.
  /// REQUIRES: `failure()` is null.
  capnp::AnyPointer::Reader results() const { return results_; }
  /// Returns the headers and trailers of the response, or of its stream.
  const received_metadata& response_metadata() const;
  /// Returns the size of the response message, or 0 without a response.
  std::size_t response_bytes() const { return response_ ? response_->bytes() : 0; }

  /// Blocks until the call completes. Must not be called from an actor.
  void wait() const;

 private:
  wire::request_envelope envelope_;
  wire::message_ptr response_;
  capnp::AnyPointer::Reader results_;  // points into `response_`
  std::unique_ptr<call_error> failure_;
  received_metadata response_metadata_;  // unused if the call has a stream
};

}  // namespace troupe::router
