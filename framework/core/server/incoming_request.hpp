// The server-side state of one request: its head, its execution and its response, and the steps that involve
// several of them.
//
// A request has exactly one owner at a time: the code that reads it, the service's run queue, the handler's
// task, and finally the outbox, a queue that carries it back to the server actor. If any owner drops an
// admitted request, the request still returns to the server actor, which sends a response, so every call gets
// one. See framework/docs/concepts/life-of-a-call.md.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include <troupe/detail/pool_allocator.hpp>

#include "admission/admission_controller.hpp"
#include "runtime/run_queue.hpp"
#include "server/execution.hpp"
#include "server/request_head.hpp"
#include "server/response.hpp"
#include "wire/message.hpp"

namespace troupe::server {

class incoming_request;
class outbox;
struct client_session;
struct hosted_service;
struct stream_part;

/// An owning pointer whose deleter hands the request back to the server actor, which then sends the response.
using request_ptr = std::unique_ptr<incoming_request, runtime::request_returner>;

/// A request's part of the load that one client puts on one service, which counts while the ticket exists.
/// The ticket shares the total, because a request may outlive its client's session. Not thread-safe.
class load_ticket {
 public:
  load_ticket(std::shared_ptr<double> total, float work) : total_(std::move(total)), work_(work) {
    *total_ += work_;
  }
  ~load_ticket() { *total_ -= work_; }
  load_ticket(const load_ticket&) = delete;
  load_ticket& operator=(const load_ticket&) = delete;

 private:
  std::shared_ptr<double> total_;
  float work_;
};

/// The dispatcher's bookkeeping for one request. Accessed only on the event loop that read the request.
struct dispatch_state {
  client_session* session = nullptr;     // Null once the client has disconnected or cancelled the stream.
  hosted_service* service = nullptr;     // Null if this node does not host the service.
  incoming_request* previous = nullptr;  // Intrusive links for `request_list`.
  incoming_request* next = nullptr;
  admission::ticket ticket;         // Set once the request is admitted.
  runtime::permit charge;           // The request's bytes, counted against its caller's memory budget.
  std::optional<load_ticket> load;  // Held while the request counts as load of its session.
  bool is_in_flight = false;        // True once admitted, unless it is deferred, overdue or an open stream.
  code abort_status = code::cancelled;  // The status of a stream that ended before its handler did.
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

  wire::message message;
  request_head head;
  server::execution execution{head};
  server::response response;
  dispatch_state dispatch;
  /// Set by `try_start` if the caller has too many unread responses. The dispatcher clears it, and delivers
  /// the request again later.
  bool is_deferred = false;
  bool has_inspected_params = false;  // True once an interceptor has read the parameters.

  attempt_id attempt() const { return head.attempt.attempt; }

  // --- Parameters: used by the request's current owner ---------------------------------------------------

  /// Sets `head.converter` for the layout that the caller has sent.
  [[nodiscard]] std::optional<failure> make_converter();
  /// Replaces `head.params` with their conversion, at most once. REQUIRES: `head.converter` is set.
  [[nodiscard]] std::optional<failure> convert_params();
  /// Returns the message whose payload is `head.params`.
  const wire::message& params_message() const { return converted_params_ ? *converted_params_ : message; }
  /// Counts the decoded parameters against the caller's memory budget, as far as they exceed the message.
  [[nodiscard]] std::optional<failure> charge_decoded_params(std::size_t decoded_bytes);

  // --- On the event loop ---------------------------------------------------------------------------------

  admission::arriving_request as_arriving() const;
  /// Returns the number of the called method for load reports.
  std::uint16_t method_number() const {
    return head.method != nullptr ? static_cast<std::uint16_t>(head.method->number) : admission::no_method;
  }
  /// From now on, dropping the request puts it into `destination`. `service_state` must outlive the request.
  void admit(service_shared_state& service_state, std::shared_ptr<outbox> destination);
  bool was_admitted() const { return head.service_state != nullptr; }
  /// Notifies the `cancellation_listener`, if any. The handler may be running.
  void cancel();
  /// Returns the outcome to report to admission control. REQUIRES: the request was admitted, and the service
  /// has handed it back to the server actor.
  admission::request_outcome admission_outcome() const;

  // --- On the service's actor ----------------------------------------------------------------------------

  /// Returns true once the caller has cancelled the request or its connection has closed. Thread-safe.
  bool cancelled() const { return cancelled_.load(); }
  /// Registers the cancellation listener. The handler may call this at most once. An earlier cancellation is
  /// not reported to the listener, so check `cancelled()` afterwards.
  void set_cancellation_listener(std::unique_ptr<cancellation_listener> listener) {
    listener_.store(listener.release());
  }
  /// Fails the request and returns true if it has been cancelled. REQUIRES: it has not started.
  bool fail_if_cancelled(time_point now);
  /// Starts the execution, or returns false if the request has expired, was cancelled or `is_deferred`. The
  /// consumer's queue, if any, is notified when the handler finishes. REQUIRES: `was_admitted()`.
  bool try_start(queue_consumer consumer, time_point now);
  /// Records that a wait of the handler was shed. If the request then fails, it counts as rejected.
  void note_shed(const admission::rejection& rejected);
  /// Record a wait of the handler for `resource` that cannot be shed, so that the queue sheds similar
  /// requests before they start.
  void begin_lasting_wait(const void* resource, time_point now);
  void end_lasting_wait(const void* resource, duration waited, time_point now);
  /// Records that the handler has started streaming. For admission control, the request is then complete.
  void begin_stream(time_point now);
  /// Passes a stream event, such as a batch of items, from the handler to the server actor on the event loop.
  void post_stream_part(stream_part part) const;
  /// Records that the handler has finished. `run_start` is when it was last started or resumed.
  void complete(time_point run_start, time_point now);
  /// Hands the request back to the server actor, which sends the response. Called when the pointer that owns
  /// the request is destroyed. A request that has neither succeeded nor failed is failed first. A request
  /// that was never admitted is simply deleted.
  void return_to_server() noexcept override;

 private:
  void notify_queue(time_point now);
  /// Returns the queue that limits the requests like this one, or null.
  service_queue* limiting_queue() const;

  std::atomic<bool> cancelled_{false};
  std::atomic<cancellation_listener*> listener_{nullptr};  // Owned by this object.
  std::shared_ptr<outbox> outbox_;                         // Set by `admit`.
  wire::message_ptr converted_params_;
  runtime::permit converter_charge_, converted_charge_, decoded_charge_;
};

}  // namespace troupe::server
