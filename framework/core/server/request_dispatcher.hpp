// The request dispatcher, which every request passes through twice.
//
// On the way in, the dispatcher runs authorization and admission control, and either delivers the request to
// an instance of its service or responds immediately. On the way out, it records metrics, attaches the load
// report to the response, stops counting the request as in flight and sends the response.
//
// A streaming call stops counting as in flight once it opens, and the `stream_forwarder` takes it over.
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
#include <vector>

#include <troupe/time.hpp>

#include "admission/admission_controller.hpp"
#include "runtime/node_context.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "server/backpressure_queue.hpp"
#include "server/client_session.hpp"
#include "server/hosted_service.hpp"
#include "server/incoming_request.hpp"
#include "server/options.hpp"
#include "server/outbox.hpp"
#include "server/peer_budget.hpp"
#include "server/request_list.hpp"
#include "server/responder.hpp"
#include "server/stream_forwarder.hpp"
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
    while (!session.streams.empty()) streams_.cancel(session, {session.streams.begin()->first});
    session.detach_all(orphans_);
  }
  /// Cancels the request or the stream with this attempt id.
  void cancel(client_session& session, attempt_id attempt) {
    session.cancel(attempt);
    streams_.cancel(session, attempt);
  }
  /// Stops counting those `requests` that are past their deadline against the in-flight limit, even though
  /// their handlers have not finished. Call it about once a second for each session, and for `orphans()`.
  void release_overdue_slots(const request_list& requests, time_point now) const {
    requests.for_each([&](incoming_request& request) { release_if_overdue(request, now); });
  }
  const request_list& orphans() const { return orphans_; }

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

  responder& output() { return responder_; }

  /// Starts a graceful shutdown: new requests are rejected, and those in flight have until `deadline` to end.
  void drain(time_point deadline) { admission_.drain(deadline); }
  bool is_drained(time_point now) const {
    return admission_.is_drained(now) && (streams_.size() == 0 || now >= admission_.drain_deadline());
  }
  /// Returns the number of requests in flight plus the number of streams that a client is still reading.
  std::size_t in_flight() const { return admission_.in_flight() + streams_.size(); }
  /// A node that is joining does not know the other replicas' access rules yet. It accepts only the calls of
  /// its own application, and those to the admin services.
  void set_joining(bool is_joining) { is_joining_ = is_joining; }

 private:
  /// Takes a new request through all stages up to its admission. Returns the first failure.
  std::optional<failure> run_stages(incoming_request& request);
  std::optional<failure> check_joined(const incoming_request& request) const;
  /// For a call that a gateway has forwarded, also sets the original caller in the head.
  std::optional<failure> authorize(incoming_request& request);
  std::optional<failure> charge_memory(incoming_request& request) const;
  std::optional<failure> admit(incoming_request& request);
  admission::admission_decision decide_admission(const incoming_request& request);
  void deliver(std::unique_ptr<incoming_request> request);

  void respond(std::unique_ptr<incoming_request> request, const failure& cause);
  /// Sends the response to a request that was rejected or that its service has finished with. For a streaming
  /// call, ends the stream instead. If the request was postponed because its caller has too many unread
  /// responses, passes it to `defer`.
  void respond(std::unique_ptr<incoming_request> request);
  /// Attaches the load report to the response, and stops counting the request as in flight.
  void record_completion(incoming_request& request);
  /// REQUIRES: the request has a session, and the lock of its service is held.
  void write_load(incoming_request& request, const rpc::time_spent& spent) const;
  void release_if_overdue(incoming_request& request, time_point now) const;
  void on_stream_part(stream_part part);

  /// Holds a request until its caller has read enough of its earlier responses.
  void defer(std::unique_ptr<incoming_request> request);
  void resume(std::unique_ptr<incoming_request> request);

  const runtime::node_context& shared_;
  std::function<void(time_point)> wake_by_;
  admission::admission_controller admission_;
  node_usage& usage_;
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
  std::vector<std::unique_ptr<incoming_request>> returned_;
  std::vector<stream_part> stream_parts_;
  responder responder_;
  stream_forwarder streams_;
};

}  // namespace troupe::server
