// The request dispatcher, which every request passes through twice.
//
// On the way in, the dispatcher runs authorization and admission control, and either delivers the request to
// an instance of its service or responds immediately. On the way out, it records metrics, attaches the load
// report to the response, stops counting the request as in flight and sends the response.
//
// A streaming call stops counting as in flight once its initial response is sent. The dispatcher then
// forwards the stream's items to the caller until the handler finishes, and records the call with its final
// status.
//
// The network front end (`ingress`) looks up a request's client session and service before it calls the
// dispatcher. Each event loop has its own dispatcher, which is used only on that loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "actors/node_context.hpp"
#include "actors/rate_limited_logger.hpp"
#include "admission/admission_controller.hpp"
#include "base/rpc/load_report.hpp"
#include "server/backpressure_queue.hpp"
#include "server/client_session.hpp"
#include "server/hosted_service.hpp"
#include "server/incoming_request.hpp"
#include "server/node_usage.hpp"
#include "server/options.hpp"
#include "server/outbox.hpp"
#include "server/request_list.hpp"
#include "server/request_log.hpp"
#include "wire/frame.hpp"

namespace troupe::server {

class request_dispatcher {
 public:
  /// Callbacks into the server actor. `send_local` delivers a frame to a caller in this process. `wake_by`
  /// schedules a call to `deliver_due` no later than the given time.
  struct collaborators {
    std::function<void(wire::frame)> send_local;
    std::function<void(time_point)> wake_by;
  };

  /// `usage` must outlive this object.
  request_dispatcher(const runtime::node_context& shared, const net::event_loop& loop,
                     const server::options& options, node_usage& usage, collaborators callbacks);

  /// Starts accepting finished requests from the services; call it before the first request. `wake` may be
  /// called from any thread, and must schedule a call to `process_outbox`. Requests that finish on the event
  /// loop do not trigger `wake`, so during graceful shutdown they call `on_drain_progress` instead.
  void open(std::function<void()> wake, std::function<void()> on_drain_progress);
  /// Stops accepting finished requests from the services. Requests that finish later get no response.
  void close() { outbox_->close(); }

  /// Handles a request that has just been read. `service` is null if this node does not host the service.
  void on_request(std::unique_ptr<incoming_request> request, client_session& session,
                  hosted_service* service);
  /// Cancels the requests and streams of a closed connection. Handlers that are running continue, but their
  /// responses are discarded.
  void on_session_closed(client_session& session) {
    orphaned_streams_ += session.streams.size();
    session.detach_all(orphans_);
  }
  /// Cancels the request or the stream with this attempt id.
  void cancel(client_session& session, attempt_id attempt) {
    session.cancel(attempt);
    orphaned_streams_ += session.detach_stream(attempt, orphans_);
  }
  /// Stops counting the session's requests that are past their deadline against the in-flight limit, even
  /// though their handlers have not finished. Call it about once a second.
  void release_overdue_slots(const client_session& session, time_point now) const;
  /// Stops counting overdue requests whose session has closed against the in-flight limit.
  void release_overdue_slots(time_point now) const;

  /// Forwards the stream events and sends the responses that other threads have put into the outbox.
  void process_outbox();

  /// Delivers the requests whose injected delay has elapsed, and resumes work that backpressure had paused.
  void deliver_due(time_point now);
  time_point next_delivery() const {
    return std::min(delayed_.empty() ? never : delayed_.begin()->first, backpressure_.next_poll());
  }
  /// Arranges for `deliver_due` to call `resume` once the peer's memory `budget` allows reading from it
  /// again.
  void when_readable(const std::shared_ptr<peer_budget>& budget, std::function<void()> resume);

  /// Returns the current load report of `service`, including the number of requests that `session` has in
  /// flight there. The report is valid until the next one is made.
  rpc::load_report make_load_report(hosted_service& service, client_session& session, time_point now) const;

  /// Starts recording requests for trace export.
  void enable_request_log(const std::shared_ptr<runtime::batch_signal>& export_signal) {
    request_log_ = std::make_unique<request_log>(export_signal);
  }
  /// Returns the log of recent requests, or null if `enable_request_log` has not been called.
  const request_log* recent_requests() const { return request_log_.get(); }

  /// Starts a graceful shutdown: new requests are rejected, and those in flight have until `deadline` to end.
  void drain(time_point deadline) { admission_.drain(deadline); }
  bool is_drained(time_point now) const {
    return admission_.is_drained(now) &&
           (streams_ == orphaned_streams_ || now >= admission_.drain_deadline());
  }
  /// Returns the number of requests in flight plus the number of streams that a client is still reading.
  std::size_t in_flight() const { return admission_.in_flight() + streams_ - orphaned_streams_; }
  /// A node that is joining does not know the other replicas' access rules yet. It accepts only the calls of
  /// its own application, and those to the admin services.
  void set_joining(bool is_joining) { is_joining_ = is_joining; }

 private:
  /// Checks that the method exists and that `caller` may call it. For a call forwarded by a gateway, also
  /// sets the original caller as the sender. Returns false after failing the request; `respond` must then be
  /// called.
  bool authorize(incoming_request& request, const sender& caller, const hosted_service& service);
  admission::admission_decision decide_admission(const incoming_request& request,
                                                 const client_session& session, hosted_service& service);
  void admit(std::unique_ptr<incoming_request> request, const admission::admission_decision& decision);
  void deliver(std::unique_ptr<incoming_request> request);
  /// Sends the response to a request that was rejected or that its service has finished with. For a streaming
  /// call, ends the stream instead. If the request was postponed because its caller has too many unread
  /// responses, passes it to `defer`.
  void respond(std::unique_ptr<incoming_request> request);
  /// Attaches the load report to the response, and stops counting the request as in flight.
  void record_completion(incoming_request& request);
  /// Adds the request to its service's metrics, and to the request log.
  void record_status(incoming_request& request, code status);
  /// Like `record_status`, for a response that has `failure`, or none.
  void record_response(incoming_request& request, const std::optional<wire::failure>& failure);
  // The next two functions require the service's lock.
  void write_load(incoming_request& request, hosted_service& service, double session_load) const;
  /// REQUIRES: the lock of `service` is held.
  rpc::load_report load_of(const hosted_service& service, double session_load, time_point now) const;
  /// A stream with a cost is work in progress, like a long handler. These count it as load until it ends. The
  /// first requires the service's lock, and the second takes it.
  static void begin_stream_load(incoming_request& request);
  static void end_stream_load(incoming_request& request);
  void release_slot(const incoming_request& request, hosted_service& service);
  void release_if_overdue(incoming_request& request, time_point now) const;
  /// Sends the request's response, or an error if it exceeds a limit, and records the status that was sent.
  void send(std::unique_ptr<incoming_request> request, const client_session& session);
  void send(const wire::outgoing_message& reply, const client_session& session) const;
  /// Returns the error to send instead of a message that exceeds the size limit of this node or of the
  /// client. The message itself would make the client close the connection, failing all its other calls. The
  /// error text starts with `prefix`.
  std::optional<error> check_size(std::string_view prefix, std::size_t words,
                                  const client_session& session) const;

  // Memory budgets (see peer_budget.hpp).
  /// Charges the request's memory to its caller's memory budget. If the request does not fit, rejects it and
  /// returns false.
  static bool charge_or_reject(incoming_request& request);
  /// Returns whether the caller's memory budget has space to copy a response of `words` into the output
  /// buffer. Small responses always fit, because each connection is charged a fixed amount that covers them.
  static bool may_copy(const incoming_request& request, std::size_t words);
  error unread_responses_error(const peer_budget& budget) const;
  /// Holds a request until its caller has read enough of its earlier responses.
  void defer(std::unique_ptr<incoming_request> request);
  void resume(std::unique_ptr<incoming_request> request);
  void defer_stream(const stream_part& part);

  // Streams.
  void forward(stream_part part);
  void send_credit(const stream_part& part) const;
  void open_stream(const stream_part& part);
  /// Returns the error that prevents the stream of `request` from opening, or nothing if it can open.
  /// `words` is the size of the initial response, and `head_bytes` the memory that has been charged for it.
  std::optional<error> check_stream(const incoming_request& request, std::size_t words,
                                    std::size_t head_bytes) const;
  /// Ends an open stream with `cause`, and cancels its handler.
  void abort_stream(incoming_request& request, const wire::failure& cause, client_session& session);
  void end_stream(std::unique_ptr<incoming_request> request);
  /// The request's metadata may be read only after its handler has finished.
  enum class with_metadata : bool { no, yes };
  void send_end(const incoming_request& request, const std::optional<wire::failure>& failure,
                client_session& session, with_metadata metadata) const;
  void send_on_stream(attempt_id attempt, const wire::outgoing_message& reply,
                      const client_session& session) const;
  /// Queues `frames` behind everything that the stream has already sent.
  void send_on_stream(attempt_id attempt, std::vector<std::byte> frames, const client_session& session) const;

  const runtime::node_context& shared_;
  collaborators callbacks_;
  admission::admission_controller admission_;
  node_usage& usage_;
  runtime::permit request_bytes_;  // This loop's part of `node_usage::request_bytes`.
  runtime::rate_limited_logger log_denial_;
  bool is_joining_ = false;
  std::uint64_t priority_counter_;  // Hashed to draw random shedding priorities.
  /// Requests held back by an injected fault.
  std::multimap<time_point, std::unique_ptr<incoming_request>> delayed_;
  backpressure_queue backpressure_;
  /// Requests and streams that their client has abandoned, for example by disconnecting, but whose handlers
  /// have not finished.
  request_list orphans_;
  std::shared_ptr<outbox> outbox_;
  std::unique_ptr<request_log> request_log_;
  std::vector<std::unique_ptr<incoming_request>> returned_;
  std::vector<stream_part> stream_parts_;
  std::size_t streams_ = 0;           // Streams on this loop whose handlers have not finished.
  std::size_t orphaned_streams_ = 0;  // Those of `streams_` whose client has cancelled or disconnected.
  std::size_t max_streams_;
  mutable std::string encoded_metrics_;  // of the latest load report
};

}  // namespace troupe::server
