#include "router/open_streams.hpp"

#include <algorithm>
#include <utility>

#include "wire/kj_errors.hpp"

namespace troupe::router {

namespace {

std::string format_item_count(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " item" : " items");
}

constexpr std::size_t max_kept_item_bytes = 1024;

/// Returns an unsent copy of `call` that continues its stream after `last_item`, which may be empty.
result<call_ptr> clone_after(outgoing_call& call, const wire::frame& last_item) {
  auto next_call = call.clone();
  if (last_item.words.empty()) return next_call;
  const auto updated = wire::catch_kj_errors("cannot read the last stream item", [&] {
    const wire::message item(last_item, {});
    call.response_stream->set_resume_position(next_call->params(), wire::read_item(item).value().content);
  });
  if (!updated) return updated.error();
  return next_call;
}

}  // namespace

// --- Items ---------------------------------------------------------------------------------------------

void open_streams::open(const call_ptr& call, attempt_id attempt, node_id node, std::size_t credit) {
  if (!call->response_stream) return hooks_.cancel_attempt(attempt, node);
  auto resuming = resuming_.extract(call->response_stream.get());
  auto entry = resuming.empty() ? stream() : std::move(resuming.mapped().state);
  if (!resuming.empty() && resuming.mapped().is_rebalancing) call->spec.pinned_node = {};
  if (!call->response_stream->begin(attempt)) return hooks_.cancel_attempt(attempt, node);
  entry.node = node;
  entry.call = call;
  entry.attempt_items = 0;
  entry.window = streaming::stream_window(call->response_stream->initial_credit(count()));
  entry.policy.on_open({.has_position = static_cast<bool>(call->response_stream->set_resume_position),
                        .is_idempotent = call->spec.traits.idempotency != rpc::idempotency::none,
                        .idle_timeout = call->spec.traits.stream_idle_timeout});
  has_idle_timeouts_ |= entry.policy.has_idle_timeout();
  const auto writer = call->response_stream->writer;
  const auto started = writer ? begin_sending(entry, *writer, attempt, credit) : result<void>();
  if (streams_.insert_or_assign(attempt.value, std::move(entry)).second) ++counts_by_node_[node];
  if (!started) cancel(attempt, started.error());
}

result<void> open_streams::begin_sending(stream& entry, client_stream_writer& writer, attempt_id attempt,
                                         std::size_t credit) {
  if (!entry.replay_buffer)
    entry.replay_buffer = std::make_unique<streaming::replay_buffer>(entry.call->spec.traits.idempotency !=
                                                                     rpc::idempotency::none);
  if (entry.replay_buffer->is_replayable()) {
    const auto sender = make_sender(entry, attempt);
    for (auto& frame : wire::readdress_items(entry.replay_buffer->take_for_replay(), attempt)) {
      if (auto fits = check_size(frame, entry.node); !fits) return fits;
      entry.replay_buffer->add(std::move(frame), sender);
    }
    entry.replay_buffer->flush(sender);
  }
  writer.begin(attempt, credit);
  return {};
}

result<void> open_streams::on_message(node_id node, wire::message_ptr message) {
  if (message->kind() == wire::frame_kind::credit)
    return on_credit(node, wire::read_credit(*message)), result<void>();
  const auto item = wire::read_item(*message);
  if (!item) return item.error();
  const auto found = streams_.find(item->attempt.value);
  if (found == streams_.end() || found->second.node != node) return {};
  auto& entry = found->second;
  auto* const reader = entry.call->response_stream.get();
  if (message->has_extension()) {
    auto headers = wire::read_headers_frame(*message);
    if (!headers) return headers.error();
    return reader->receive_headers(*std::move(headers)), result<void>();
  }
  if (!reader->has_headers()) reader->receive_headers({});
  if (!entry.window.has_credit())
    return error{code::invalid_argument, "the peer sent stream items beyond its flow-control window"};
  if (const auto admitted = reader->admit(message->bytes()); !admitted) {
    cancel(item->attempt, admitted.error());
    return {};
  }
  entry.window.consume(wire::header_bytes + message->bytes());
  entry.policy.on_item();
  ++entry.attempt_items;
  if (reader->set_resume_position) entry.last_item = message->source_frame();
  auto memory = std::move(entry.call->response_memory);
  // Keep only the position of a large item, or thousands of idle subscribers would each hold a copy of it.
  if (reader->set_resume_position && message->bytes() > max_kept_item_bytes &&
      message->bytes() > entry.call->envelope().message().frame_bytes()) {
    if (const auto cloned = clone_after(*entry.call, entry.last_item)) {
      (*cloned)->id = entry.call->id;
      entry.call = *cloned;
      entry.last_item = {};
    }
  }
  reader->add(item->attempt, std::move(message), std::move(memory));
  return {};
}

bool open_streams::admit_partial(attempt_id attempt, std::size_t bytes, const runtime::budget_ptr& memory) {
  const auto admitted = streams_.at(attempt.value).call->admit_partial(bytes, memory);
  if (!admitted) cancel(attempt, admitted.error());
  return static_cast<bool>(admitted);
}

open_streams::stream open_streams::remove(attempt_id attempt) {
  auto entry = std::move(streams_.extract(attempt.value).mapped());
  if (--counts_by_node_[entry.node] == 0) counts_by_node_.erase(entry.node);
  return entry;
}

void open_streams::cancel(attempt_id attempt, const error& reason) {
  const auto entry = remove(attempt);
  report_loss(attempt, reason.code, reason.message);
  fail_stream(entry, {.code = reason.code, .message = reason.message});
  hooks_.cancel_attempt(attempt, entry.node);
}

void open_streams::on_credit(node_id node, wire::credit credit) {
  const auto found = streams_.find(credit.attempt.value);
  if (found != streams_.end() && found->second.node == node)
    if (const auto& writer = found->second.call->response_stream->writer) writer->add_credit(credit.bytes);
}

result<void> open_streams::check_size(const std::vector<std::byte>& frame, node_id node) const {
  const auto bytes = frame.size() - wire::header_bytes, limit = hooks_.max_message_size(node);
  if (bytes <= limit) return {};
  return error{code::resource_exhausted,
               "the stream item size is " +
                   wire::describe_oversize(bytes / sizeof(capnp::word), {.max_message_size = limit}) +
                   " of the replica; send smaller items, or raise its limit"};
}

void open_streams::send(const client_stream_writer& writer, attempt_id attempt,
                        std::vector<std::byte> frame) {
  if (const auto found = streams_.find(attempt.value); found != streams_.end()) {
    if (const auto fits = check_size(frame, found->second.node); !fits) return cancel(attempt, fits.error());
    if (unflushed_.empty() || unflushed_.back() != attempt) unflushed_.push_back(attempt);
    return found->second.replay_buffer->add(std::move(frame), make_sender(found->second, attempt));
  }
  // The frame is addressed to an attempt that is no longer open. If the stream is waiting to be resumed,
  // buffer the frame for the next attempt. If the stream has already been resumed, rewrite the frame's
  // attempt id to that of the new attempt, and send the frame.
  const auto uses_writer = [&writer](const stream& entry) {
    return entry.call->response_stream->writer.get() == &writer;
  };
  for (const auto& [reader, resuming] : resuming_)
    if (uses_writer(resuming.state)) return resuming.state.replay_buffer->retain(frame);
  const auto matches_writer = [&uses_writer](const auto& element) { return uses_writer(element.second); };
  const auto reopened = std::find_if(streams_.begin(), streams_.end(), matches_writer);
  if (reopened == streams_.end()) return;
  const attempt_id new_attempt{reopened->first};
  for (auto& readdressed_frame : wire::readdress_items(frame, new_attempt))
    send(writer, new_attempt, std::move(readdressed_frame));
}

void open_streams::flush() {
  for (const auto attempt : unflushed_)
    if (const auto found = streams_.find(attempt.value); found != streams_.end())
      found->second.replay_buffer->flush(make_sender(found->second, attempt));
  unflushed_.clear();
}

void open_streams::handle_command(stream_command command) {
  if (command.writer) return send(*command.writer, command.attempt, std::move(command.frame));
  const auto found = streams_.find(command.attempt.value);
  if (found == streams_.end()) return;
  const auto node = found->second.node;
  if (command.credit > 0) {
    found->second.window.add_credit(command.credit);
    hooks_.send_credit({command.attempt, static_cast<std::uint32_t>(command.credit)}, node);
  } else {
    // Closing a stream is how the reader normally ends a subscription, so the replica has served it well.
    if (const auto items = found->second.attempt_items; items > 0)
      hooks_.on_end(command.attempt, {.code = code::cancelled, .stream_items = items});
    else
      report_loss(command.attempt, code::cancelled, "", 0);
    remove(command.attempt);
    hooks_.cancel_attempt(command.attempt, node);
  }
}

bool open_streams::is_open(attempt_id attempt, node_id node) const {
  const auto found = streams_.find(attempt.value);
  return found != streams_.end() && found->second.node == node;
}

std::vector<attempt_id> open_streams::attempts_on(node_id node) const {
  std::vector<attempt_id> attempts;
  for (const auto& [attempt, entry] : streams_)
    if (entry.node == node) attempts.push_back({attempt});
  return attempts;
}

// --- Ending and resuming streams -----------------------------------------------------------------------

bool open_streams::on_final_response(node_id node, const wire::reply& response, wire::message_ptr& message,
                                     time_point now) {
  if (streams_.empty() || !is_open(response.attempt, node)) return false;
  auto entry = remove(response.attempt);
  if (!response.failed) {
    hooks_.on_end(response.attempt, {.load = &response.load, .stream_items = entry.attempt_items});
    entry.call->receive_final_metadata(response.metadata);
    if (!response.results.isNull()) entry.call->response_stream->add(response.attempt, std::move(message));
    entry.call->response_stream->end();
  } else if (response.failed->outcome == rpc::attempt_outcome::lost) {
    if (entry.call->spec.policy == rpc::owner_policy) entry.policy.on_actor_deactivated();
    resume_or_fail(response.attempt, std::move(entry), response.failed->code,
                   std::string(response.failed->message), now);
  } else {
    hooks_.on_end(response.attempt, {.code = response.failed->code,
                                     .message = response.failed->message,
                                     .stream_items = entry.attempt_items});
    entry.call->receive_final_metadata(response.metadata);
    fail_stream(entry, *response.failed);
  }
  return true;
}

bool open_streams::retry_resumption(outgoing_call& call, code status, time_point now) {
  const auto found = resuming_.find(call.response_stream.get());
  if (found == resuming_.end()) return false;
  const bool was_rebalancing = std::exchange(found->second.is_rebalancing, false);
  const auto delay = found->second.state.policy.on_resume_failed(status, was_rebalancing, now);
  if (!delay) return false;
  auto next_call = call.clone();
  if (was_rebalancing) next_call->spec.pinned_node = {};
  hooks_.start_call(std::move(next_call), *delay);
  return true;
}

std::string_view open_streams::resume_reason(const outgoing_call& call) const {
  if (!call.response_stream || resuming_.empty()) return {};
  const auto found = resuming_.find(call.response_stream.get());
  return found != resuming_.end() ? std::string_view(found->second.description) : std::string_view();
}

void open_streams::on_connection_lost(node_id node, const std::string& reason, time_point now) {
  for (const auto attempt : attempts_on(node)) on_attempt_lost(attempt, node, reason, now);
}

void open_streams::on_attempt_lost(attempt_id attempt, node_id node, const std::string& reason,
                                   time_point now) {
  if (!is_open(attempt, node)) return;
  resume_or_fail(attempt, remove(attempt), code::unavailable, "the connection was lost: " + reason, now);
}

void open_streams::migrate(attempt_id attempt, duration window, time_point now) {
  if (streams_.contains(attempt.value)) rebalancer_.on_connection_replaced(attempt, window, now);
}

void open_streams::on_replica_added(std::string_view service, identity replica, std::uint32_t replica_count,
                                    time_point now) {
  for (const auto& [attempt, entry] : streams_) {
    const auto& call = *entry.call;
    const bool is_movable = call.response_stream->set_resume_position && !entry.replay_buffer &&
                            !call.spec.pinned_node && !call.spec.affinity;
    if (!is_movable || call.spec.service_name != service || entry.node == replica.node) continue;
    rebalancer_.on_replica_added({attempt}, replica, replica_count, now);
  }
}

time_point open_streams::next_check() const {
  return has_idle_timeouts_ || rebalancer_.has_moves() ? last_check_ + check_interval : never;
}

void open_streams::check(time_point now) {
  last_check_ = now;
  if (has_idle_timeouts_) expire_idle_streams(now);
  if (rebalancer_.has_moves()) run_planned_moves(now);
}

void open_streams::run_planned_moves(time_point now) {
  for (const auto& [attempt, target, due] : rebalancer_.take_due(now)) {
    const auto found = streams_.find(attempt.value);
    if (found == streams_.end() || !found->second.can_resume()) continue;
    if (target && !hooks_.can_move_stream(found->second.node, *target, found->second.call->spec)) continue;
    auto entry = remove({found->first});
    hooks_.cancel_attempt(attempt, entry.node);
    resume(attempt, std::move(entry),
           target ? "the stream was moved to a newly added replica" : "the connection was replaced",
           duration{0}, target ? target->node : node_id{});
  }
}

void open_streams::expire_idle_streams(time_point now) {
  std::vector<attempt_id> idle_attempts;
  has_idle_timeouts_ = false;
  for (auto& [attempt, entry] : streams_) {
    has_idle_timeouts_ |= entry.policy.has_idle_timeout();
    if (entry.policy.check_idle(entry.window.has_credit(), now)) idle_attempts.push_back({attempt});
  }
  for (const auto attempt : idle_attempts) {
    auto entry = remove(attempt);
    const auto reason =
        "the stream received no item for " + format_duration(entry.call->spec.traits.stream_idle_timeout);
    report_loss(attempt, entry.can_resume() ? code::cancelled : code::deadline_exceeded, reason,
                entry.attempt_items);
    hooks_.cancel_attempt(attempt, entry.node);
    resume_or_fail(attempt, std::move(entry), code::deadline_exceeded, reason, now);
  }
}

void open_streams::move_to_other_replica(attempt_id attempt) {
  const auto found = streams_.find(attempt.value);
  if (found == streams_.end() || !found->second.can_resume() || found->second.call->spec.pinned_node) return;
  if (!hooks_.has_other_replica(found->second.node, found->second.call->spec.service_name)) return;
  auto entry = remove({found->first});
  hooks_.cancel_attempt(attempt, entry.node);
  resume(attempt, std::move(entry), "the node is draining or unresponsive", duration{0});
}

void open_streams::move_away_from(node_id node) {
  for (const auto attempt : attempts_on(node)) move_to_other_replica(attempt);
}

void open_streams::fail_all(const std::string& reason) {
  counts_by_node_.clear();
  for (const auto& [attempt, entry] : std::exchange(streams_, {}))
    fail_stream(entry, {.code = code::unavailable, .message = reason});
  for (const auto& [reader, resuming] : std::exchange(resuming_, {}))
    fail_stream(resuming.state, {.code = code::unavailable, .message = reason});
}

streaming::upload_state open_streams::stream::upload() const {
  if (!replay_buffer || !replay_buffer->has_frames()) return streaming::upload_state::empty;
  return replay_buffer->is_replayable() ? streaming::upload_state::buffered
                                        : streaming::upload_state::discarded;
}

void open_streams::resume_or_fail(attempt_id attempt, stream entry, code code, const std::string& reason,
                                  time_point now) {
  const auto [delay, explanation] = entry.policy.on_lost(entry.upload(), now);
  report_loss(attempt, delay ? code::cancelled : code, reason);
  if (delay) return resume(attempt, std::move(entry), reason, *delay);
  const auto message = explanation.empty() ? reason : reason + "; " + std::string(explanation);
  fail_stream(entry, {.code = code, .message = message});
}

void open_streams::resume(attempt_id attempt, stream entry, const std::string& reason, duration delay,
                          node_id target) {
  auto description = hooks_.describe_attempt(attempt, entry.node) + ", after " +
                     format_item_count(entry.policy.items()) + ": " + reason;
  const auto cloned = clone_after(*entry.call, entry.last_item);
  if (!cloned) return fail_stream(entry, {.code = cloned.error().code, .message = cloned.error().message});
  const auto& next_call = *cloned;
  entry.last_item = {};  // the resume position is now in the new call's parameters
  if (target) next_call->spec.pinned_node = target;
  if (next_call->response_stream->writer) next_call->response_stream->writer->pause();
  resuming_.insert_or_assign(
      next_call->response_stream.get(),
      resuming_stream{std::move(entry), std::move(description), static_cast<bool>(target)});
  hooks_.start_call(next_call, delay);
}

void open_streams::fail_stream(const stream& entry, const wire::failure& cause) const {
  auto failure = std::make_unique<call_error>(entry.call->make_error(cause.code, std::string(cause.message)));
  failure->details = wire::details_of(cause);
  failure->call_id = call_name(hooks_.self, entry.call->id);
  failure->is_message_public = cause.is_message_public;
  const auto items = entry.policy.items();
  if (cause.outcome != rpc::attempt_outcome::responded && (!entry.replay_buffer || items > 0))
    failure->message += " (after " + format_item_count(items) + ")";
  entry.call->response_stream->end(std::move(failure));
}

}  // namespace troupe::router
