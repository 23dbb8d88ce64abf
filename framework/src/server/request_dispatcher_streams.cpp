// The part of `request_dispatcher` that opens streams, forwards their items and ends them.
#include <memory>
#include <utility>

#include "runtime/clock.hpp"
#include "server/request_dispatcher.hpp"
#include "wire/control_frame_builder.hpp"

namespace troupe::server {

namespace {

/// Converts `cause` to a failure that tells the caller that the handler ran. `cause` must outlive the result.
wire::failure executed_failure(const error& cause) {
  return {.code = cause.code, .status = wire::execution_status::executed, .message = cause.message};
}

}  // namespace

void request_dispatcher::forward(stream_part part) {
  if (part.opened) return open_stream(part);
  if (part.credit > 0) return send_credit(part);
  if (part.stalled) return defer_stream(part);
  auto* const session = part.request->dispatch.session;
  if (session == nullptr) return;
  // The part may hold several items, so examine them only if their total is too large.
  if (check_size({}, part.frames.size() / sizeof(capnp::word), *session))
    for (const auto& item : wire::frames_in(part.frames))
      if (const auto oversize = check_size("the stream item size is", item.words.size(), *session))
        return abort_stream(*part.request, *oversize, *session);
  send_on_stream(part.request->attempt(), std::move(part.frames), *session);
}

void request_dispatcher::abort_stream(incoming_request& request, const error& cause,
                                      client_session& session) {
  request.dispatch.abort_status = cause.code;
  send_end(request, executed_failure(cause), session);
  cancel(session, request.attempt());
}

void request_dispatcher::send_credit(const stream_part& part) const {
  auto* const session = part.request->dispatch.session;
  if (session == nullptr) return;
  const auto attempt = part.request->attempt();
  const auto found = session->streams.find(attempt.value);
  if (found == session->streams.end()) return;
  found->second.stream->params()->on_credit_sent(part.credit);
  wire::control_frame_builder frame(wire::credit{attempt, static_cast<std::uint32_t>(part.credit)});
  send(frame, *session);
}

void request_dispatcher::open_stream(const stream_part& part) {
  auto& request = *part.request;
  ++streams_;
  ++usage_.streams;
  ++request.dispatch.service->shared_state.streams;
  record_completion(request);
  request.dispatch.is_stream = true;
  const auto head_charge = std::move(request.response_charge());
  auto* const session = request.dispatch.session;
  if (session == nullptr) {
    ++orphaned_streams_;
    return part.opened->on_reader_gone();
  }
  session->requests.remove(request);
  // If the peer reuses the attempt id of an open stream, cancel the older stream. `session->streams` holds
  // one stream per id, and a stream that is missing from it would not be cancelled when the connection
  // closes.
  orphaned_streams_ += session->detach_stream(request.attempt(), orphans_);
  session->streams.emplace(request.attempt().value, client_session::open_stream{&request, part.opened});
  const auto failure = check_stream(request, *session, head_charge.size());
  // The stream's initial response stays in memory until the stream ends, so keep counting it against the
  // caller's memory budget.
  request.dispatch.charge.resize(request.dispatch.charge.size() + head_charge.size());
  if (failure) return abort_stream(request, *failure, *session);
  if (request.cancelled()) return cancel(*session, request.attempt());
  send_head(part, *session);
  part.opened->on_credit(0);
}

void request_dispatcher::send_head(const stream_part& part, const client_session& session) const {
  auto& request = *part.request;
  if (!part.opened->sends_results_last()) {
    request.reply().open_stream(request.params_credit());
    return send_on_stream(request.attempt(), request.reply().message(), session);
  }
  wire::reply_envelope head;
  head.set_attempt_id(request.attempt());
  head.set_load(request.reply().load());
  head.open_stream(request.params_credit());
  send(head.message(), session);
}

std::optional<error> request_dispatcher::check_stream(incoming_request& request,
                                                      const client_session& session,
                                                      std::size_t head_bytes) const {
  if (usage_.streams > max_streams_)
    return error{code::resource_exhausted, "node " + shared_.name + " has reached its limit of " +
                                               std::to_string(max_streams_) +
                                               " open streams (server.max_streams)"};
  const auto words = wire::message_words(request.reply().message());
  if (auto oversize = check_size("the response size is", words, session)) return oversize;
  if (request.is_response_over_budget() || !may_copy(request, words))
    return unread_responses_error(*request.budget());
  if (head_bytes > 0 && !request.budget()->can_admit(head_bytes))
    return error{code::resource_exhausted, admission::describe(request.budget()->rejection())};
  return std::nullopt;
}

void request_dispatcher::end_stream(std::unique_ptr<incoming_request> request) {
  --streams_;
  --usage_.streams;
  --request->dispatch.service->shared_state.streams;
  auto* const session = request->dispatch.session;
  if (session == nullptr) {
    --orphaned_streams_;
    record_status(*request, request->dispatch.abort_status);
    return orphans_.remove(*request);
  }
  const auto entry = session->streams.extract(request->attempt().value);
  const auto failure = request->stream_failure();
  record_status(*request, failure ? failure->code : code::ok);
  if (failure || entry.empty() || !entry.mapped().stream->sends_results_last())
    return send_end(*request, failure, *session);
  request->reply().set_load(make_load_report(*request->dispatch.service, *session, runtime::now()));
  send(std::move(request), *session);
}

void request_dispatcher::send_end(const incoming_request& request,
                                  const std::optional<wire::failure>& failure,
                                  client_session& session) const {
  wire::reply_envelope final_reply;
  final_reply.set_attempt_id(request.attempt());
  final_reply.set_load(make_load_report(*request.dispatch.service, session, runtime::now()));
  if (failure) final_reply.fail(*failure);
  // A long message or large error details may exceed a low size limit, which would close the connection.
  const auto words = wire::message_words(final_reply.message());
  if (const auto oversize = check_size("the size of the stream's error is", words, session))
    return send_end(request, executed_failure(*oversize), session);
  send_on_stream(request.attempt(), final_reply.message(), session);
}

void request_dispatcher::send_on_stream(attempt_id attempt, capnp::MessageBuilder& reply,
                                        const client_session& session) const {
  std::vector<std::byte> frame;
  wire::append_frame(frame, reply);
  send_on_stream(attempt, std::move(frame), session);
}

void request_dispatcher::send_on_stream(attempt_id attempt, std::vector<std::byte> frames,
                                        const client_session& session) const {
  if (session.connection != nullptr)
    return void(session.connection->send_stream_frames(attempt.value, std::move(frames)));
  for (auto& frame : wire::frames_in(frames)) callbacks_.send_local(std::move(frame));
}

}  // namespace troupe::server
