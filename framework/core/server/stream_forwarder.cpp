#include "server/stream_forwarder.hpp"

#include <string>
#include <utility>
#include <vector>

#include "base/format_bytes.hpp"
#include "runtime/clock.hpp"

namespace troupe::server {

namespace {

/// Stops counting a stream with a cost as load, and records its whole duration.
void end_stream_load(incoming_request& request) {
  auto& state = request.dispatch;
  if (request.head.cost == rpc::no_cost || state.ticket.work == 0) return;
  const auto now = runtime::now();
  auto spent = request.execution.timings();
  spent.suspended += now - request.execution.completed_at();
  const bool is_cut_short = state.session == nullptr || request.response.stream_failure();
  state.load.reset();
  const auto guard = state.service->lock();
  state.service->admission.add_stream_load(-state.ticket.work);
  state.service->admission.record_times(state.ticket, spent, is_cut_short, now);
}

}  // namespace

void stream_forwarder::open(const stream_part& part) {
  auto& request = *part.request;
  ++usage_.streams;
  ++request.dispatch.service->shared_state.streams;
  const auto head_charge = std::move(request.response.charge);
  auto* const session = request.dispatch.session;
  if (session == nullptr) return part.opened->on_reader_gone();
  session->requests.remove(request);
  // If the peer reuses the attempt id of an open stream, cancel the older stream. `session->streams` holds
  // one stream per id, and a stream that is missing from it would not be cancelled when the connection
  // closes.
  cancel(*session, request.attempt());
  ++size_;
  session->streams.emplace(request.attempt().value, client_session::open_stream{&request, part.opened});
  // The handler is still running and may fail, so the head takes only the results from the request's reply.
  wire::reply_envelope head;
  head.set_attempt_id(request.attempt());
  head.set_load(request.response.envelope.load());
  head.open_stream(request.head.params_credit);
  part.headers != nullptr ? head.set_metadata(*part.headers, {}) : head.defer_headers();
  const bool sends_results_last = part.opened->sends_results_last();
  const auto message =
      sends_results_last ? head.message() : head.message_with_results_of(request.response.envelope);
  const auto cause = check_stream(request, message.words(), head_charge.size());
  // The stream's initial response stays in memory until the stream ends, so keep counting it against the
  // caller's memory budget.
  request.dispatch.charge.resize(request.dispatch.charge.size() + head_charge.size());
  if (cause) return abort_stream(request, *cause, *session);
  if (request.cancelled()) return cancel(*session, request.attempt());
  // The head takes the same path as the results, so that they cannot overtake it.
  sends_results_last ? responder_.send(message, *session)
                     : send_on_stream(request.attempt(), message, *session);
  part.opened->on_credit(0);
}

std::optional<failure> stream_forwarder::check_stream(const incoming_request& request, std::size_t words,
                                                      std::size_t head_bytes) const {
  const auto& budget = request.head.caller->budget;
  if (auto oversize = responder_.check_size("the response size is", words, *request.dispatch.session))
    return oversize;
  if (usage_.streams > max_streams_)
    return failure::executed(code::resource_exhausted, "node " + shared_.name + " has reached its limit of " +
                                                           std::to_string(max_streams_) +
                                                           " open streams (server.max_streams)");
  if (request.response.is_over_budget() || !responder::may_copy(request, words))
    return failure::executed(code::resource_exhausted, responder_.describe_unread_responses(*budget));
  if (head_bytes > 0 && !budget->streams.has_room(head_bytes))
    return failure::executed(code::resource_exhausted, describe_memory_limit());
  return std::nullopt;
}

std::string stream_forwarder::describe_memory_limit() const {
  return "node " + shared_.name + " has no memory for another stream of this caller; its open streams use " +
         format_bytes(usage_.memory.streams->used()) + ". Add replicas, or raise max_memory_bytes";
}

void stream_forwarder::forward(stream_part part) {
  auto* const session = part.request->dispatch.session;
  if (session == nullptr) return;
  const auto attempt = part.request->attempt();
  if (part.credit > 0) {
    const auto found = session->streams.find(attempt.value);
    if (found == session->streams.end()) return;
    found->second.stream->params()->on_credit_sent(part.credit);
    const wire::credit grant{attempt, static_cast<std::uint32_t>(part.credit)};
    return responder_.send(wire::encode(grant), *session);
  }
  // The part may hold several items, so examine them only if their total is too large.
  if (responder_.check_size({}, part.frames.size() / sizeof(capnp::word), *session))
    for (const auto& item : wire::frames_in(part.frames))
      if (const auto oversize = responder_.check_size("the stream item size is", item.words.size(), *session))
        return abort_stream(*part.request, *oversize, *session);
  responder_.send_on_stream(attempt, std::move(part.frames), *session);
}

void stream_forwarder::cancel(client_session& session, attempt_id attempt) {
  const auto entry = session.streams.extract(attempt.value);
  if (entry.empty()) return;
  --size_;
  detach(*entry.mapped().request, orphans_);
  entry.mapped().stream->on_reader_gone();
}

void stream_forwarder::abort_stream(incoming_request& request, const failure& cause,
                                    client_session& session) {
  request.dispatch.abort_status = cause.to_wire().code;
  send_end(request, cause.to_wire(), session, with_metadata::no);
  cancel(session, request.attempt());
}

void stream_forwarder::end(std::unique_ptr<incoming_request> request) {
  --usage_.streams;
  --request->dispatch.service->shared_state.streams;
  end_stream_load(*request);
  auto* const session = request->dispatch.session;
  if (session == nullptr) {
    responder_.record_status(*request, request->dispatch.abort_status);
    return orphans_.remove(*request);
  }
  --size_;
  const auto entry = session->streams.extract(request->attempt().value);
  const auto failure = request->response.stream_failure();
  if (failure || entry.empty() || !entry.mapped().stream->sends_results_last()) {
    responder_.record_status(*request, failure ? failure->code : code::ok);
    return send_end(*request, failure, *session, with_metadata::yes);
  }
  request->response.write_metadata(request->response.envelope);
  request->response.envelope.set_load(responder_.make_load_report(*request->dispatch.service, *session,
                                                                  runtime::now(), request->method_number()));
  responder_.send(std::move(request), *session);
}

void stream_forwarder::send_end(const incoming_request& request, const std::optional<wire::failure>& failure,
                                client_session& session, with_metadata metadata) const {
  wire::reply_envelope final_reply;
  final_reply.set_attempt_id(request.attempt());
  final_reply.set_load(responder_.make_load_report(*request.dispatch.service, session, runtime::now(),
                                                   request.method_number()));
  if (failure) final_reply.fail(*failure);
  if (metadata == with_metadata::yes) request.response.write_metadata(final_reply);
  // A long message or large error details may exceed a low size limit, which would close the connection.
  const auto words = final_reply.message().words();
  if (const auto oversize = responder_.check_size(
          failure ? "the size of the stream's error is" : "the size of the stream's metadata is", words,
          session))
    return send_end(request, oversize->to_wire(), session, with_metadata::no);
  send_on_stream(request.attempt(), final_reply.message(), session);
}

void stream_forwarder::send_on_stream(attempt_id attempt, const wire::outgoing_message& reply,
                                      const client_session& session) const {
  std::vector<std::byte> frame;
  wire::append_frame(frame, reply);
  responder_.send_on_stream(attempt, std::move(frame), session);
}

}  // namespace troupe::server
