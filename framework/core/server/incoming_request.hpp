// The server-side state of one request: its frame, the response under construction, and the timings that feed
// the load report.
//
// A request has exactly one owner at a time: the code that reads it, the service's run queue, the handler's
// task, and finally the outbox, a queue that carries it back to the server actor. If any owner drops an
// admitted request, the request still returns to the server actor, which sends a response, so every call gets
// one. See framework/docs/concepts/life-of-a-call.md.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <capnp/message.h>

#include <troupe/detail/pool_allocator.hpp>
#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/method_traits.hpp>
#include <troupe/principal.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "actors/run_queue.hpp"
#include "admission/admission_controller.hpp"
#include "admission/request_queue.hpp"
#include "base/rpc/load_report.hpp"
#include "base/rpc/span_attributes.hpp"
#include "server/authorization/authorizer.hpp"
#include "server/hosted_method.hpp"
#include "server/peer_budget.hpp"
#include "server/service_shared_state.hpp"
#include "wire/call.hpp"
#include "wire/layout_converter.hpp"
#include "wire/message.hpp"
#include "wire/streaming/flow_control.hpp"

namespace troupe::server {

class incoming_request;
class outbox;
struct client_session;
struct hosted_service;
struct stream_part;
class service_queue;

/// An owning pointer whose deleter hands the request back to the server actor, which then sends the response.
using request_ptr = std::unique_ptr<incoming_request, runtime::request_returner>;

/// The caller of a request: a node, a client, or an external user whose call a gateway has forwarded.
struct sender {
  identity id;
  std::string name;
  /// The caller's identity, as authenticated by a certificate or by the gateway.
  std::optional<principal> peer_identity;
  security::peer peer;                            // The process at the other end of the connection.
  std::string forwarded_by;                       // The gateway's name, or empty for a direct call.
  std::shared_ptr<peer_budget> budget = nullptr;  // Null for callers in this process.
  std::optional<end_user> user = {};  // The end user, once the sender has been authorized to name one.
  bool is_stored = false;             // The sender of a durable message, as recorded in the actor store.
  endpoint address = {};              // The source of the connection. Unset for callers in this process.
};

/// The dispatcher's bookkeeping for one request. Accessed only on the event loop that read the request.
struct dispatch_state {
  client_session* session = nullptr;     // Null once the client has disconnected or cancelled the stream.
  hosted_service* service = nullptr;     // Null if this node does not host the service.
  incoming_request* previous = nullptr;  // Intrusive links for `request_list`.
  incoming_request* next = nullptr;
  admission::ticket ticket;  // Set once the request is admitted.
  runtime::permit charge;    // The request's bytes, counted against its caller's memory budget.
  bool deferred = false;     // True while the request waits in the backpressure queue.
  bool is_stream = false;    // True once the request has opened a stream, and no longer counts as in flight.
  float stream_load = 0;     // The load that the open stream still counts as.
  code abort_status = code::cancelled;  // The status of a stream that ended before its handler did.
};

/// Identifies one instance of a service by the queue from which it takes requests, and its index there.
struct queue_consumer {
  service_queue* queue = nullptr;
  std::size_t instance = 0;
};

/// Receives a notification on the event loop when a request is cancelled.
class cancellation_listener {
 public:
  virtual ~cancellation_listener() = default;
  virtual void on_cancelled(const incoming_request& request) = 0;
};

class incoming_request final : public runtime::queued_request, public detail::pool_allocated {
 public:
  /// Throws `kj::Exception` if the frame is malformed, so construct it through `wire::open`. REQUIRES: the
  /// frame is a request.
  incoming_request(wire::frame frame, const wire::frame_limits& limits, time_point now);
  ~incoming_request();  // Defined out of line to avoid code bloat wherever a request is moved.
  incoming_request(const incoming_request&) = delete;
  incoming_request& operator=(const incoming_request&) = delete;

  // --- Request fields ------------------------------------------------------------------------------------

  const wire::message& message() const { return message_; }
  std::size_t bytes() const { return message_.bytes(); }
  time_point arrived() const { return arrived_; }
  /// Sets the estimated time at which the request reached this machine. The default is the later time at
  /// which its frame was read from the socket.
  void set_arrived(time_point time) { arrived_ = time; }
  /// The service and the method that the sender asks for. Only the dispatcher needs these; all later stages
  /// use `method`.
  const wire::request_head& head() const { return head_; }
  /// Until `set_method` is called, this is a record with the number 0.
  const hosted_method& method() const { return *method_; }
  void set_method(const hosted_method& resolved) { method_ = &resolved; }
  capnp::AnyPointer::Reader params() const { return head_.params; }
  /// Set if the caller has another version of an imported schema. The request then converts its messages.
  std::shared_ptr<const wire::layout_converter> converter;
  /// Sets `converter` for the layout in the request. Fails the request and returns false if that is
  /// malformed.
  bool make_converter();
  /// Replaces the parameters with their conversion. Fails the request and returns false if that fails.
  /// REQUIRES: `converter` is set.
  bool convert_params();
  /// Returns the message whose payload is `params`.
  const wire::message& params_message() const { return converted_params_ ? *converted_params_ : message_; }
  /// Applies `wire::guard_reader` to the parameters, unless the handler is known to take values.
  void guard_params() {
    if (!method_->has_value_handler.load(std::memory_order_relaxed)) message_.guard(head_.params);
  }
  attempt_id attempt() const { return head_.attempt.attempt; }
  /// The send time on the caller's clock, in microseconds modulo 2^32, or 0 if unknown.
  std::uint32_t sent_micros() const { return head_.attempt.sent_micros; }
  call_id call() const { return head_.attempt.call; }
  /// The position of this attempt within its call, starting at 1.
  unsigned attempt_number() const { return head_.attempt.number; }
  time_point deadline() const { return arrived_ + head_.attempt.remaining; }
  /// See `context::client_deadline`. Throws `kj::Exception` if the request is malformed.
  time_point client_deadline() const {
    const auto offset = wire::read_client_deadline_offset(message_);
    return offset ? deadline() + *offset : never;
  }
  rpc::criticality criticality() const { return head_.attempt.criticality; }
  /// The request's cost, or `rpc::no_cost`. It is final once `read_cost` has been called.
  float cost() const { return head_.cost; }
  /// Takes the cost from the method's annotated parameter, unless a trusted caller has stated one.
  /// That needs `convert_params`, so it may fail the request and return false.
  bool read_cost() {
    if (method_->cost == nullptr || head_.cost != rpc::no_cost) return true;
    if (converter && !convert_params()) return false;
    head_.cost = annotated_cost();
    return true;
  }
  /// The services whose handlers made the nested calls that led to this request; see base/rpc/call_chain.hpp.
  std::string_view chain() const { return head_.chain; }
  /// The request's depth for `admission::concurrency_limit`. Long polls, streaming methods and calls that
  /// return to a service earlier in their chain are exempt from the limit.
  std::uint8_t depth() const;
  const rpc::trace_context& trace() const { return head_.trace; }
  /// When the top-level call that led to this request started, ignoring network latency.
  time_point chain_start() const { return arrived_ - head_.attempt.chain_age; }
  rpc::assigned_priority shedding_priority() const { return head_.shedding_priority; }
  /// The principal on whose behalf the sender claims to call. Empty if the sender calls for itself.
  std::string_view on_behalf_of() const { return head_.on_behalf_of; }
  /// Returns true if the sender claims to call for an end user.
  bool claims_user() const { return head_.has_user; }
  /// Returns the key by which fair queuing groups requests. It is a hash of the top-level caller and the
  /// method that it invoked, and nested calls inherit it. REQUIRES: `set_sender` has been called.
  admission::flow_id flow() const;
  rpc::attempt_kind kind() const {
    return attempt_number() > 1 ? rpc::attempt_kind::subsequent : rpc::attempt_kind::first;
  }
  admission::arriving_request as_arriving() const {
    return {.criticality = criticality(),
            .is_reentrant = head_.attempt.admit_cycle,
            .is_long_poll = method_->is_long_poll,
            .work = rpc::work_of(cost()),
            .redirect_threshold = head_.attempt.redirect_threshold,
            .bytes = bytes(),
            .arrived = arrived_};
  }
  /// The next six accessors describe the caller. REQUIRES: `set_sender` has been called.
  const identity& caller() const { return sender_->id; }
  const std::string& caller_name() const { return sender_->name; }
  const principal* peer_identity() const {
    return sender_->peer_identity ? &*sender_->peer_identity : nullptr;
  }
  const endpoint& caller_address() const { return sender_->address; }
  const std::string& forwarded_by() const { return sender_->forwarded_by; }
  const end_user* user() const { return sender_->user ? &*sender_->user : nullptr; }
  /// The process at the other end of the connection, which is the gateway if one has forwarded the call.
  const security::peer& peer() const { return sender_->peer; }
  /// Returns true if this node has made the request in order to deliver a durable message.
  bool delivers_message() const { return sender_->is_stored; }
  /// The caller's memory budget. Null for callers in this process.
  const std::shared_ptr<peer_budget>& budget() const { return sender_->budget; }
  /// Returns true once the caller has cancelled the request or its connection has closed. Thread-safe.
  bool cancelled() const { return cancelled_.load(); }
  /// Returns true if at least 95% of the timeout has elapsed. The caller's deadline passes slightly before
  /// this node's, so a cancellation that arrives this late most likely means that the caller timed out.
  bool has_caller_timed_out(time_point now) const {
    return now >= admission::time_is_up_at(arrived_, deadline());
  }

  /// The initial flow-control credit for the result stream, in bytes.
  std::uint32_t stream_credit() const { return head_.attempt.stream_credit; }

  // --- Lifecycle: from the event loop to the service's actor and back ------------------------------------

  /// Records who sent the request. The server actor calls this before it delivers the request to the service.
  void set_sender(std::shared_ptr<const sender> source) {
    sender_owner_ = std::move(source);
    sender_ = sender_owner_.get();
  }
  /// Overrides every field with which a client could raise its own priority under overload. The server actor
  /// calls this after `set_sender` if the caller's certificate is not that of a cluster node. The criticality
  /// is capped at `declared`, the method's criticality in the IDL, and the shedding priority becomes
  /// `priority`.
  void reset_priority(rpc::criticality declared, rpc::assigned_priority priority);
  /// Marks the request as admitted. From now on, dropping the request puts it into the queue `destination`,
  /// which returns it to the server actor so that the caller still gets a response. `shared_state` must
  /// outlive the request.
  void admit(service_shared_state& shared_state, std::shared_ptr<outbox> destination);
  bool was_admitted() const { return shared_state_ != nullptr; }
  /// Sets the initial flow-control window of the client's upload stream, in bytes. The server actor calls
  /// this when it admits the request.
  void set_params_credit(std::uint32_t bytes) { params_credit_ = bytes; }
  std::uint32_t params_credit() const { return params_credit_; }
  /// Marks the request as cancelled and notifies its `cancellation_listener`, if any. The server actor may
  /// call this while the handler runs.
  void cancel();
  /// Registers the cancellation listener. The handler may call this at most once. An earlier cancellation is
  /// not reported to the listener, so check `cancelled()` afterwards.
  void set_cancellation_listener(std::unique_ptr<cancellation_listener> listener) {
    listener_.store(listener.release());
  }
  /// Records the delay added by an injected fault. It counts as suspension, as if the handler had slept.
  void set_injected_delay(duration delay) { injected_delay_ = delay; }
  /// Returns the entry that represents this request in the request queue. REQUIRES: `set_sender` has been
  /// called.
  admission::queued_request as_queued() const;
  /// Marks the request as started; the service's actor calls this just before it runs the handler. Returns
  /// false if the handler must not run because the request has expired, was cancelled, or must wait (see
  /// `is_deferred`). The consumer's queue, if it is not null, is notified when the handler finishes.
  bool try_start(queue_consumer consumer, time_point now);
  /// Sets the error response and returns true if the request has been cancelled. REQUIRES: it has not
  /// started.
  bool fail_if_cancelled(time_point now);
  const queue_consumer& started_by() const { return consumer_; }
  /// Returns true if `try_start` postponed the request because its caller has too many unread responses. The
  /// server actor then keeps the request and delivers it to the service again later.
  bool is_deferred() const { return outcome_ == outcome::deferred; }
  /// Treats a request that backpressure has held back as if it had arrived at `now`, so that its wait is not
  /// mistaken for queueing delay. The deadline does not change.
  void reset_arrival(time_point now);
  /// Counts the memory that the decoded parameters use against the caller's memory budget, as far as they
  /// exceed the message. Rejects the request and returns false if other requests have used up that budget.
  bool charge_decoded_params(std::size_t decoded_bytes);
  /// Records that the handler has suspended at a `co_await` for the first time.
  void suspend(time_point now);
  /// Returns the entry for a wait that the handler begins at `now`, such as for a semaphore. Like a nested
  /// call, the wait has the remaining time as its timeout.
  admission::queued_request as_waiter(time_point now) const;
  /// The time during which the handler has at least one such wait counts as queue time.
  void begin_wait(time_point now);
  void end_wait(time_point now);
  /// Records that such a wait was shed. If the request then fails, it counts as rejected.
  void note_shed(const admission::rejection& rejected);
  /// Records that the handler has finished. `turn_start` is when it was last started or resumed.
  void complete(time_point turn_start, time_point now);
  /// When the handler started to run.
  time_point execution_start() const { return execution_start_; }
  /// Records that the handler has started streaming. Must be called from the handler. For metrics and
  /// admission control, the request is complete at this point. The time that the handler runs afterwards is
  /// not part of `timings`.
  void begin_stream(time_point now);
  bool has_stream() const { return stream_ != stream::none; }
  /// Passes a stream event, such as a batch of items, from the handler to the server actor on the event loop.
  void post_stream_part(stream_part part) const;
  /// Hands the request back to the server actor, which sends the response. Called when the pointer that owns
  /// the request is destroyed. A request that has neither succeeded nor failed is failed first. A request
  /// that was never admitted is simply deleted.
  void return_to_server() noexcept override;

  dispatch_state dispatch;                      // Used only by the server actor.
  admission::request_queue::start queue_start;  // Used only by the `service_queue`.
  bool shows_persistent_timeouts = false;       // The result of `request_queue::finish`.
  std::uint64_t fingerprint = 0;                // Caches `virtual_actors::fingerprint_of`.
  /// The attributes that the handler has set on the server span, or null. They must not change after
  /// `begin_stream`.
  std::unique_ptr<rpc::span_attributes> span_attributes;

  // --- Response ------------------------------------------------------------------------------------------

  capnp::AnyPointer::Builder results() { return reply_.results(); }
  /// The response's headers and trailers, or null if the handler has added none.
  std::unique_ptr<rpc::response_metadata> response_metadata;
  /// Copies `response_metadata` into `destination`.
  void write_metadata(wire::reply_envelope& destination) const {
    if (response_metadata) destination.set_metadata(response_metadata->headers, response_metadata->trailers);
  }
  /// Fails the request and discards any results. `reported` tells the caller whether the handler has run.
  void fail(code code, std::string_view message, rpc::attempt_outcome reported) {
    fail({.code = code, .outcome = reported, .message = message});
  }
  void fail(const wire::failure& failure);
  /// Returns the flag that the handler's own calls set if they fail after a retry. The handler's error is
  /// then final, because each service of a call chain would otherwise multiply the attempts of the next.
  const std::shared_ptr<std::atomic<bool>>& nested_retry_flag();
  bool are_errors_final() const { return nested_retry_flag_ && *nested_retry_flag_; }
  /// Fails the request, unexecuted, for a reason that a retry on another replica cannot or must not change.
  void refuse(code code, std::string_view message) {
    fail({.code = code, .message = message, .is_final = true});
  }
  /// Fails the request, unexecuted, because admission control rejected it.
  void reject(const admission::rejection& rejected);
  /// Fails the request with `DEADLINE_EXCEEDED`, and reports to the caller that the handler did not run.
  void expire();
  /// Sends the request back to its caller unexecuted, because this replica has more requests in flight than
  /// the caller's router expected. The router can then pick another replica.
  void redirect_for_load();
  /// Fails the request because its handler was stopped partway. The handler's effects are unknown.
  void abandon(std::string_view reason);
  /// Fails the request, unexecuted, and tells the caller that the virtual actor lives on node `owner`. If
  /// `owner` is unset because the owner is unknown, the request is rejected instead.
  void redirect_to_owner(node_id owner, std::string_view reason);

  /// Marks the request as successful with its current results, so that its handler is skipped.
  void mark_succeeded() { outcome_ = outcome::succeeded; }

  bool has_outcome() const { return outcome_ != outcome::pending; }
  bool failed() const { return outcome_ == outcome::failed; }
  /// Returns the details of admission control's rejection of this request, or null if `reject` was not
  /// called.
  const admission::rejection* rejection() const { return rejection_.get(); }
  /// The time that remained until the deadline when the request arrived.
  duration timeout() const { return head_.attempt.remaining; }
  /// Returns the outcome to report to admission control. REQUIRES: the request was admitted, and the service
  /// has handed it back to the server actor.
  admission::request_outcome admission_outcome() const;
  /// Returns true if the handler ran to completion or opened a stream.
  bool was_completed() const { return completed_ != time_point{}; }
  /// Splits the request's time into queueing, execution and suspension. Execution covers the handler's run up
  /// to its first suspension and its run after the last one. The time in between counts as suspension,
  /// except for the waits that `begin_wait` records. An injected delay is suspension too.
  /// REQUIRES: `was_completed()`.
  rpc::time_spent timings() const {
    const auto other = completed_ - arrived_ - execution_time_;
    const auto queued = std::min(queue_time(), other);
    return {.queued = queued, .executing = execution_time_, .suspended = other - queued};
  }
  time_point completed() const { return completed_; }
  /// Null until the request has been admitted.
  service_shared_state* shared_state() const { return shared_state_; }
  /// Returns the error that ended the stream, or nothing if it ended normally. REQUIRES: `has_stream()`, and
  /// the service has handed the finished request back to the server actor.
  std::optional<wire::failure> stream_failure();

  wire::reply_envelope& reply() { return reply_; }
  /// Returns true if the response must be discarded because it does not fit into the caller's memory budget.
  bool is_response_over_budget() const { return memory_.response_over_budget; }
  /// The response's bytes, as counted against the caller's memory budget. Small responses are not counted.
  runtime::permit& response_charge() { return memory_.response; }

 private:
  enum class outcome : std::uint8_t { pending, deferred, succeeded, failed };
  enum class stream : std::uint8_t { none, open, ended, failed };

  /// Returns how long the request waited in queues, not counting an injected delay.
  duration queue_time() const {
    return std::max(execution_start_ - arrived_ - injected_delay_, duration::zero()) + wait_time_;
  }
  /// Returns true if the handler has started, has not finished or opened a stream, and is not in a queue.
  bool is_running() const { return execution_start_ != time_point{} && !was_completed() && open_waits_ == 0; }
  void count_running(bool was_running) const;
  float annotated_cost() const;
  void convert_results();
  void finish_execution(time_point now);
  /// Counts the response against the caller's memory budget. This runs on the handler's thread rather than
  /// the event loop, so that backpressure already applies to the next request that the service starts.
  void charge_response();

  wire::message message_;
  wire::request_head head_;
  wire::message_ptr converted_params_;
  time_point arrived_;
  time_point execution_start_{};
  time_point completed_{};
  duration execution_time_{0};
  duration injected_delay_{0};
  /// Notified when the request is cancelled. Owned by this object.
  std::atomic<cancellation_listener*> listener_{nullptr};
  std::atomic<bool> cancelled_{false};
  outcome outcome_ = outcome::pending;
  bool was_executed_ = false;
  std::shared_ptr<std::atomic<bool>> nested_retry_flag_;  // Null until the handler makes a call.
  std::unique_ptr<admission::rejection> rejection_;
  queue_consumer consumer_;
  std::uint32_t open_waits_ = 0;
  time_point waiting_since_{};
  duration wait_time_{0};
  stream stream_ = stream::none;
  std::uint32_t params_credit_ = streaming::stream_window::default_initial_size;
  const hosted_method* method_;
  const sender* sender_;  // An anonymous sender without a budget until `set_sender` is called.
  std::shared_ptr<const sender> sender_owner_;
  service_shared_state* shared_state_ = nullptr;  // Set by `admit`.
  /// The queue through which the finished request returns to the server actor. Set by `admit`.
  std::shared_ptr<outbox> outbox_;

  wire::reply_envelope reply_;
  struct {
    runtime::permit decoded_params, converted_params, converter;
    runtime::permit response;
    bool response_over_budget = false;
  } memory_;
};

}  // namespace troupe::server
