#include "server/responder.hpp"

#include <algorithm>
#include <utility>

#include "base/format_bytes.hpp"
#include "base/rpc/call_chain.hpp"

namespace troupe::server {

namespace {

/// Returns the name of the service that made the call, for use as a metrics label. Returns an empty
/// name if the caller's certificate is not a node's, because only nodes host services.
std::string_view calling_service(const incoming_request& request) {
  if (!request.head.caller->is_node()) return {};
  return request.head.chain.empty() ? request.head.background_caller : rpc::last_in_chain(request.head.chain);
}

/// Updates the per-method and per-caller metrics.
void record_metrics(const incoming_request& request, hosted_service& service, code status) {
  // Count all unimplemented methods together, as method number 0. A caller can invent any number of methods,
  // so separate counters could grow without bound.
  auto& method =
      service.method_stats.totals_for(status == code::unimplemented ? 0 : request.head.method->number);
  auto& caller = service.callers.get_or_add(calling_service(request));
  method.record_status(status);
  ++caller.completed;
  caller.failed += status != code::ok;
  caller.cancelled += status == code::cancelled;
  if (!request.execution.is_complete()) return;
  // For a stream, this is the time until it opened.
  const auto elapsed = request.execution.completed_at() - request.head.arrived;
  method.record_duration(elapsed);
  caller.total_duration += elapsed;
  if (!request.head.background_caller.empty()) caller.background_duration += elapsed;
}

/// Returns true if a handler completed the request and did not send it back unexecuted for a retry. While a
/// virtual actor has no owner, its host sends the same request back many times, under one span id.
bool was_handled(incoming_request& request) {
  if (!request.execution.is_complete()) return false;
  const auto failure = request.response.failed() ? request.response.envelope.failed() : std::nullopt;
  return !failure || failure->is_final || rpc::may_have_executed(failure->outcome);
}

[[gnu::cold]] std::optional<failure> oversize_failure(std::string_view prefix, std::size_t words,
                                                      std::uint64_t limit, bool is_callers_limit) {
  const auto message = std::string(prefix) + " " +
                       wire::describe_oversize(words, {.max_message_size = limit}) +
                       (is_callers_limit ? " of the caller" : "");
  // The message names no node, so a gateway may show it. The gateway's generic message for this code suggests
  // an overload, so a client would retry a call that cannot succeed.
  return failure({.code = code::resource_exhausted,
                  .outcome = rpc::attempt_outcome::responded,
                  .message = message,
                  .is_message_public = true});
}

}  // namespace

void responder::send(std::unique_ptr<incoming_request> request, const client_session& session) {
  const auto envelope = request->response.envelope.message();
  const auto words = envelope.words();
  const auto oversize = check_size("the response size is", words, session);
  const bool is_chunked = session.connection != nullptr && net::connection::needs_chunking(words);
  if (oversize || request->response.is_over_budget() || (!is_chunked && !may_copy(*request, words))) {
    const auto cause = oversize ? *oversize
                                : failure::abandoned(describe_unread_responses(*request->head.caller->budget),
                                                     code::resource_exhausted);
    wire::reply_envelope replacement;
    replacement.set_attempt_id(request->attempt());
    replacement.set_load(request->response.envelope.load());
    replacement.fail(cause.to_wire());
    record_response(*request, replacement.failed());
    return send(replacement.message(), session);
  }
  record_response(*request, request->response.envelope.failed());
  if (!is_chunked) return send(envelope, session);
  const auto attempt = request->attempt().value;
  session.connection->send_chunked(envelope, std::shared_ptr<const void>(std::move(request)), attempt);
}

void responder::send(const wire::outgoing_message& reply, const client_session& session) const {
  if (session.connection == nullptr) return send_local_(wire::copy_to_frame(reply));
  session.connection->send(reply, net::connection::when_full::append);
}

void responder::send_on_stream(attempt_id attempt, std::vector<std::byte> frames,
                               const client_session& session) const {
  if (session.connection != nullptr)
    return void(session.connection->send_stream_frames(attempt.value, std::move(frames)));
  for (auto& frame : wire::frames_in(frames)) send_local_(std::move(frame));
}

std::optional<failure> responder::check_size(std::string_view prefix, std::size_t words,
                                             const client_session& session) const {
  const std::uint64_t own_limit = shared_.connection_limits.frames.max_message_size;
  const auto limit = std::min(own_limit, session.max_message_size);
  if (words * sizeof(capnp::word) <= limit) return std::nullopt;
  return oversize_failure(prefix, words, limit, limit < own_limit);
}

bool responder::may_copy(const incoming_request& request, std::size_t words) {
  const auto bytes = words * sizeof(capnp::word);
  return bytes <= wire::max_unchunked_bytes || !request.head.caller->budget ||
         request.head.caller->budget->may_keep_response(bytes);
}

std::string responder::describe_unread_responses(const peer_budget& budget) const {
  return "node " + shared_.name + " already holds " + format_bytes(budget.responses.used()) +
         " of responses that this caller has not read; make fewer concurrent calls, or raise " +
         "max_memory_bytes, of which one peer gets a share (" + format_bytes(budget.max_bytes()) + ")";
}

rpc::load_report responder::load_of(const hosted_service& service, const client_session& session,
                                    time_point now, std::uint16_t method) const {
  auto load = admission_.report(service.admission, session.load_of(&service), now, method);
  // A stream opens quickly even if it then has to queue, so the averages miss that delay.
  if (service.shared_state.stream_waits.load(std::memory_order_relaxed) > 0)
    load.recent.queue_delay = std::max(load.recent.queue_delay, service.shared_state.last_stream_wait.load());
  if (const auto& metrics = service.shared_state.load_metrics; !metrics.empty())
    load.metrics = metrics.encode(encoded_metrics_, now);
  return load;
}

rpc::load_report responder::make_load_report(const hosted_service& service, const client_session& session,
                                             time_point now, std::uint16_t method) const {
  const auto guard = service.lock();
  return load_of(service, session, now, method);
}

// NOLINTNEXTLINE(readability-make-member-function-const): it changes the log that this object owns
void responder::record_status(incoming_request& request, code status) {
  auto& service = *request.dispatch.service;
  if (recent_requests && was_handled(request)) recent_requests->on_request_completed(request, status);
  const auto guard = service.lock();
  record_metrics(request, service, status);
  if (request.response.has_stream() && status != code::ok && status != code::cancelled)
    service.admission.count_failed_stream();
}

void responder::record_response(incoming_request& request, const std::optional<wire::failure>& failure) {
  // Do not count a request that was sent back unexecuted for the caller to resend to another replica.
  if (request.dispatch.service != nullptr &&
      (!failure || failure->outcome != rpc::attempt_outcome::redirected))
    record_status(request, failure ? failure->code : code::ok);
}

}  // namespace troupe::server
