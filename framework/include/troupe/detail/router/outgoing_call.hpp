// One call on its way from a stub to the router and back: the request envelope with its parameters in
// place, what the router must know, and, in the end, the answer.
//
// It belongs to the stub until it is submitted, to the router (on the event loop's thread) until it is
// finished, and to the caller from then on.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <capnp/any.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/method_id.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/run_queue.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/pool_allocator.hpp>
#include <troupe/router/call_error.hpp>
#include <troupe/rpc/method_traits.hpp>
#include <troupe/rpc/trace_context.hpp>

namespace troupe::router {

using metadata = std::vector<std::pair<std::string, std::string>>;
/// What is said last of a key counts.
void set_metadata(metadata& in, std::string key, std::string value);

/// Decides whether a response or stream item of `bytes` may be received. It runs on the event loop's thread
/// while a large message arrives from another node, many times for one message. If it returns an error, the
/// message is discarded and the call or stream ends with that error. It must not block or throw.
using partial_admission = std::function<result<void>(std::size_t bytes)>;

class incoming_stream;
class outgoing_call;
using call_ptr = std::shared_ptr<outgoing_call>;

class outgoing_call final : public runtime::returned_call {
 public:
  /// In the memory of an earlier one.
  static call_ptr make() {
    return std::allocate_shared<outgoing_call>(wire::recycling_allocator<outgoing_call>());
  }
  outgoing_call() = default;
  outgoing_call(const outgoing_call&) = delete;
  outgoing_call& operator=(const outgoing_call&) = delete;

  // --- The stub's half --------------------------------------------------------------------------------

  /// Call once, first. The service's name and `method` must outlive the call: literals or `names`.
  void init(const wire::method_address& to, std::string_view method);
  capnp::AnyPointer::Builder params() { return envelope_.params(); }
  wire::request_envelope& envelope() { return envelope_; }

  std::string_view service;
  std::string_view method;
  [[no_unique_address]] method_id numbers;
  bool comes_back = false;       // as wire::attempt_head has it
  bool withdrawn = false;        // the router's, which may hear of that before the call itself
  std::string_view policy;       // that the interface declares; empty: none. As `service`
  rpc::method_traits traits;     // the method's, until the caller says otherwise; time runs from submission
  time_point not_after = never;  // the deadline of the handler that makes the call
  time_point chain_began{};      // when the outermost call of its chain was made; not set: it is that
  std::optional<std::uint64_t> affinity;
  node_id only;
  rpc::trace_context trace;  // that it goes on with; none: it begins one
  router::metadata metadata;
  std::shared_ptr<const void> names;  // keeps the texts above alive where they are not literals
  /// Where the items of its answer go, if the method has a stream. It ends where there are none.
  std::shared_ptr<incoming_stream> items;
  std::unique_ptr<const partial_admission> admission;  // null: messages of any size are received

  /// Where `done` runs: in a turn of this actor, or, when null, on the event loop's thread.
  std::shared_ptr<runtime::run_queue> home;
  std::function<void(call_ptr)> done;

  // --- The router's half ------------------------------------------------------------------------------

  time_point started{};
  time_point deadline{};
  call_id id;       // once it has begun
  node_id replica;  // that answered, or else was asked last

  /// Errors: those of `admission`.
  result<void> admit_partial(std::size_t bytes) const {
    return admission ? (*admission)(bytes) : result<void>();
  }
  /// Exactly one of these, once. `finish` then brings the call home. Where the answer opens a stream, that
  /// has begun before.
  void succeed(wire::message_ptr reply, capnp::AnyPointer::Reader results);
  void fail(call_error problem);
  /// What a failure of this call begins with: whose it is. Once the router has begun the call, the failure
  /// says that it may have been executed; only the router's record of the attempts can rule that out.
  call_error failure(code code, std::string text) const;
  static void finish(call_ptr call);
  /// The same call anew, for its stream: nobody waits for its answer.
  call_ptr again() const;
  /// Whether a replica has opened its stream, for this call or for an earlier one that it resumes.
  bool has_stream_started() const;
  /// In a turn of `home`: runs `done`.
  void resume(std::shared_ptr<runtime::returned_call> self) override;

  // --- The caller's half, after `done` ----------------------------------------------------------------

  const std::unique_ptr<call_error>& problem() const { return answer_.problem; }
  /// Only without a problem. Throws kj::Exception where the peer sent nonsense.
  capnp::AnyPointer::Reader results() const { return answer_.results; }
  /// The size of the response message. 0 if there is none.
  std::size_t response_bytes() const { return answer_.message ? answer_.message->bytes() : 0; }

  /// Blocks until finished. Not in an actor's turn.
  void wait() const;

 private:
  struct answer {
    wire::message_ptr message;
    capnp::AnyPointer::Reader results;  // in it
    std::unique_ptr<call_error> problem;
  };

  wire::request_envelope envelope_;
  answer answer_;
  std::atomic<bool> finished_{false};
};

}  // namespace troupe::router
