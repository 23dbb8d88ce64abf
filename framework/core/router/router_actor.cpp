#include "router/router_actor.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/balancing/policy.hpp>
#include <troupe/ids.hpp>

#include "router/calls/attempt_format.hpp"
#include "router/incoming_stream.hpp"
#include "router/messages.hpp"
#include "runtime/clock.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "wire/call.hpp"
#include "wire/chunks.hpp"
#include "wire/control_frames.hpp"
#include "wire/stream.hpp"

namespace troupe::router {

namespace {

[[maybe_unused]] const bool has_router_types = caf_adapter::register_types<caf::id_block::troupe_router>();

std::string summarize_attempt(std::span<const attempt_record> history, std::size_t attempt,
                              rpc::idempotency idempotency) {
  const auto& record = history[attempt];
  const auto* next = attempt + 1 < history.size() ? &history[attempt + 1] : nullptr;
  auto text = describe_outcome(record);
  if (record.outcome != rpc::attempt_outcome::responded || record.is_discarded)
    text += " -> " + describe_next_step(record, next, idempotency);
  return text;
}

bool has_used_retries(std::span<const attempt_record> history) {
  const auto redirects =
      std::ranges::count(history, rpc::attempt_outcome::redirected, &attempt_record::outcome);
  return std::ssize(history) - redirects > 1 || std::ranges::any_of(history, &attempt_record::is_final);
}

bool is_actor_call(const call_spec& spec) { return spec.affinity && spec.policy == rpc::owner_policy; }

attempt_response to_attempt_response(const wire::reply& reply, node_id node) {
  attempt_response response{
      .load = &reply.load, .from = node, .opens_stream = reply.opens_stream && !reply.failed};
  if (!reply.failed) return response;
  response.outcome = reply.failed->outcome;
  response.code = reply.failed->code;
  response.message = reply.failed->message;
  response.advice = reply.failed->advice;
  response.owner = reply.failed->owner;
  response.retry_after = reply.failed->retry_after;
  response.is_final = reply.failed->is_final;
  return response;
}

/// Fails `broadcast` if any of its calls has failed.
void summarize_failures(outgoing_call& broadcast, const peer_connections& connections) {
  const auto& calls = *broadcast.replica_calls;
  const auto has_failed = [](const call_ptr& call) { return call->failure() != nullptr; };
  const auto first = std::ranges::find_if(calls, has_failed);
  if (first == calls.end()) return;
  auto summary = *(*first)->failure();
  summary.message = std::to_string(std::count_if(first, calls.end(), has_failed)) + " of " +
                    std::to_string(calls.size()) + " replicas failed, among them " +
                    connections.label_of((*first)->spec.pinned_node).name + ": " + summary.message;
  summary.is_message_public = false;  // It now names a node.
  summary.may_have_executed = std::ranges::any_of(
      calls, [](const call_ptr& call) { return !call->failure() || call->failure()->may_have_executed; });
  broadcast.fail(std::move(summary));
}

/// Runs `user_code`, and returns a description of the exception that it throws, if any.
std::optional<std::string> catch_exception(const auto& user_code) {
  try {
    user_code();
    return std::nullopt;
  } catch (const std::exception& exception) {
    return std::string("an exception: ") + exception.what();
  } catch (...) {
    return "an exception that does not derive from std::exception";
  }
}

/// Wraps a user-defined policy so that an exception cannot stop the router. If the policy throws, the
/// exception is logged and a random replica is picked.
class guarded_policy final : public balancing::policy {
 public:
  guarded_policy(std::shared_ptr<balancing::policy> custom_policy, const runtime::node_context& context)
      : custom_policy_(std::move(custom_policy)),
        context_(context),
        error_log_(context.log, "load-balancing policy " + std::string(custom_policy_->name())) {}

  std::string_view name() const override { return custom_policy_->name(); }
  balancing::pick_result pick(const balancing::candidates& candidates, const balancing::pick_args& args,
                              random_source& random) override {
    balancing::pick_result choice;
    const auto thrown = catch_exception([&] { choice = custom_policy_->pick(candidates, args, random); });
    if (!thrown) return choice;
    error_log_("threw " + *thrown);
    return {candidates[random.below(candidates.size())]};
  }
  std::unique_ptr<policy> clone_for_explain() const override {
    std::unique_ptr<policy> copy;
    if (const auto thrown = catch_exception([&] { copy = custom_policy_->clone_for_explain(); }))
      error_log_("threw " + *thrown);
    return copy ? std::make_unique<guarded_policy>(std::move(copy), context_) : nullptr;
  }
  bool uses_load_reports() const override { return custom_policy_->uses_load_reports(); }

 private:
  std::shared_ptr<balancing::policy> custom_policy_;
  const runtime::node_context& context_;
  mutable runtime::rate_limited_logger error_log_;
};

}  // namespace

// --- Setup and new calls ---------------------------------------------------------------------------

router_actor::router_actor(const runtime::node_context& context, net::event_loop& loop,
                           const router::options& options, std::shared_ptr<channel_impl> call_channel,
                           retry::budget_factory make_budget)
    : runtime::pinned_actor("router"),
      node_context_(context),
      loop_(loop),
      seed_(context.seed_for(loop)),
      channel_(std::move(call_channel)),
      inbox_(channel_->inbox(loop.index())),
      error_log_(context.log, "calls"),
      core_(options, context.self.node(), context.zone, seed_, runtime::now(), loop.index(),
            std::move(make_budget)),
      connections_(context, loop, *this),
      streams_(make_stream_hooks(), options.stream_rebalance_window, seed_) {
  timer_ = std::make_unique<net::timer>(loop_, [this] { on_timer(); });
}

open_streams::router_hooks router_actor::make_stream_hooks() {
  return {
      .start_call = [this](call_ptr call, duration delay) { resume_stream(std::move(call), delay); },
      .send_credit = [this](wire::credit grant,
                            node_id node) { send_control_frame(node, grant.attempt, wire::encode(grant)); },
      .send_frames =
          [this](attempt_id attempt, std::vector<std::byte> frames, node_id node) {
            if (node != node_context_.self.node()) {
              if (auto* const connection = connections_.connection_for(node, attempt))
                (void)connection->send_stream_frames(attempt.value, std::move(frames));
            } else if (local_requests_) {
              for (auto& frame : wire::frames_in(frames)) (void)local_requests_->put(frame);
            }
          },
      .cancel_attempt =
          [this](attempt_id attempt, node_id node) {
            if (auto* const connection = connections_.connection_for(node, attempt))
              connection->drop_stream(attempt.value);
            perform(cancel_attempt{attempt, node});
            core_.on_stream_end(attempt, {.outcome = rpc::attempt_outcome::lost, .code = code::cancelled},
                                runtime::now());
          },
      .has_other_replica = std::bind_front(&peer_manager::is_served_by_other, &core_.peers()),
      .can_move_stream = std::bind_front(&peer_manager::can_move_stream, &core_.peers()),
      .describe_attempt =
          [this](attempt_id attempt, node_id node) {
            return "call " + call_name(node_context_.self, router_core::call_of(attempt)) + " from " +
                   connections_.label_of(node).name;
          },
      .on_end = [this](
                    attempt_id attempt,
                    const attempt_response& ending) { core_.on_stream_end(attempt, ending, runtime::now()); },
      .max_message_size = [this](node_id node) -> std::uint64_t {
        const auto target = connections_.find(node);
        return target ? target->max_message_size : node_context_.connection_limits.frames.max_message_size;
      },
      .self = node_context_.self};
}

caf::behavior router_actor::make_behavior(caf::event_based_actor& self) {
  return runtime::behavior_of(
      self,  //
      [this](messages::apply_changes&) { apply_node_changes(); },
      [this](messages::set_policy& message) {
        return core_.services().set_policy(
            message.service, std::make_unique<guarded_policy>(std::move(message.policy), node_context_),
            message.weights);
      },
      [this](messages::explain& message) { return explain(message); },
      [this](messages::find_call& message) {
        const auto* const call = core_.recent().find(message.id);
        return call != nullptr ? std::optional(*call) : std::nullopt;
      },
      [this](messages::list_calls& message) {
        std::vector<recent_call> calls;
        for (const auto* call : message.selector(core_.recent())) calls.push_back(*call);
        return calls;
      },
      [this](messages::open_tap& message) { core_.open_tap(message.filter, runtime::now()); },
      [this](messages::get_stats&) { return stats(); },  //
      [this](messages::stop&) { stop(); });
}

void router_actor::begin() {
  timer_->start();
  // A call from the loop itself, such as one made by a completion callback, needs no message.
  inbox_.open([loop = &loop_, direct = make_direct_waker(loop_), by_message = make_waker()] {
    net::event_loop::current() == loop ? direct() : by_message();
  });
}

void router_actor::run_batch() {
  inbox_.take(inbox_batch_);
  apply_node_changes();  // A call must not overtake a change that its caller has already seen.
  const auto now = runtime::now();
  if (!inbox_batch_.empty()) wall_seconds_ = runtime::wall_seconds();
  for (auto& item : inbox_batch_) {
    if (auto* call = std::get_if<call_ptr>(&item))
      start_call(std::move(*call), now);
    else if (auto* frame = std::get_if<wire::frame>(&item))
      on_local_frame(std::move(*frame), now);
    else if (auto* command = std::get_if<stream_command>(&item))
      streams_.handle_command(std::move(*command));
    else if (const auto* cancellation = std::get_if<channel_impl::cancellation>(&item))
      cancel_call(*cancellation->call, now);
    else if (auto* delivery = std::get_if<channel_impl::delivery>(&item))
      deliver_to_caller(std::move(delivery->call));
    else if (const auto thrown = catch_exception(std::get<std::function<void()>>(item)))
      error_log_("a stream callback threw " + *thrown);
  }
  inbox_batch_.clear();
  streams_.flush();
  on_batch_end();
  loop_.flush();
}

void router_actor::cancel_call(outgoing_call& call, time_point now) {
  call.is_cancelled = true;
  if (call.replica_calls)
    for (const auto& replica_call : *call.replica_calls) cancel_call(*replica_call, now);
  core_.cancel(call.id, now, actions_);
  run_actions();
}

void router_actor::start_call(call_ptr call, time_point now) {
  auto& request = *call;
  auto& spec = request.spec;
  auto& envelope = request.envelope();
  if (request.is_cancelled)
    request.fail(request.make_error(code::cancelled, "the call was cancelled before it started"));
  if (request.failure()) return complete_call(std::move(call));  // cancelled, or rejected before submission
  if (!request.metadata.empty()) envelope.set_metadata(request.metadata);
  // Fail an oversized request locally. If it were sent, the replica would close the connection, which would
  // fail all other calls on it.
  const auto words = envelope.message().words();
  if (const auto& limits = node_context_.connection_limits.frames; words > limits.max_message_words()) {
    request.fail(request.make_error(code::resource_exhausted,
                                    "the request size is " + wire::describe_oversize(words, limits)));
    return complete_call(std::move(call));
  }
  if (!spec.trace)
    spec.trace = rpc::trace_context::start(seed_, mix(++random_counter_), node_context_.trace_sample_ratio);
  spec.service = core_.intern(spec.service_name);
  if (!spec.policy.empty()) core_.services().declare_policy(spec.service, spec.policy);
  if (request.replica_calls) return start_broadcast(call, now);
  if (envelope.is_forwarded())
    envelope.set_shedding_priority(rpc::assigned_priority::draw(mix(seed_ ^ mix(++random_counter_))));
  if (is_actor_call(spec) && spec.traits.idempotency != rpc::idempotency::read_only) {
    spec.traits.idempotency = rpc::idempotency::exactly_once;
    // The delivery of a durable message needs no number, because the actor's inbox identifies it.
    if (!envelope.has_deduplication()) request.sequence = open_actor_calls_.begin(*spec.affinity);
  }
  spec.chain_started = std::min(spec.chain_started, request.started);
  spec.shedding_priority =
      rpc::effective_shedding_priority(envelope.shedding_priority(), spec.trace, wall_seconds_);
  spec.bytes = words * sizeof(capnp::word);
  if (request.response_stream) spec.resumption = streams_.resume_reason(request);
  spec.origin = envelope.origin_hash();
  spec.request = &request;
  request.id = core_.begin(spec, now, actions_);
  // All calls that `core_` rejects immediately get slot 0. That is safe because each of them completes before
  // the next call starts.
  const auto slot = router_core::slot_of(request.id);
  if (slot >= calls_.size()) calls_.resize(slot + 1);
  calls_[slot] = std::move(call);
  run_actions();
}

// A broadcast becomes one call for each replica, pinned to that replica's node.
void router_actor::start_broadcast(const call_ptr& broadcast, time_point now) {
  const auto nodes = core_.peers().broadcast_targets(broadcast->spec.service_name);
  if (!nodes) {
    broadcast->fail(broadcast->make_error(nodes.error().code, nodes.error().message));
    return complete_call(broadcast);
  }
  const auto outstanding = std::make_shared<std::size_t>(nodes->size());
  for (const auto node : *nodes) {
    auto call = broadcast->clone();
    call->metadata.clear();  // The envelope already contains it.
    call->spec.pinned_node = call->replica = node;
    call->started = broadcast->started;
    call->on_done = [this, broadcast, outstanding](const call_ptr&) {
      if (--*outstanding > 0) return;
      summarize_failures(*broadcast, connections_);
      complete_call(broadcast);
    };
    broadcast->replica_calls->push_back(call);
    start_call(std::move(call), now);
  }
}

// --- Performing the core's actions -----------------------------------------------------------------

// Performing an action can close a connection, and so lead back to this function with further actions.
void router_actor::run_actions() {
  if (std::exchange(running_actions_, true)) return;
  for (std::size_t next = 0; next < actions_.size(); ++next)  // NOLINT(*-loop-convert): the list grows
    std::visit([this](auto& command) { perform(std::move(command)); }, actions_[next]);
  actions_.clear();
  running_actions_ = false;
}

void router_actor::perform(disconnect command) {
  if (!streams_.has_streams_on(command.to))
    connections_.disconnect(command.to, "the connection is no longer needed");
}

void router_actor::perform(send_attempt command) {
  // The attempt may already have ended, if a connection broke while an earlier action was performed.
  if (!core_.is_in_flight(command.attempt, command.to)) return;
  const auto now = core_.now();
  const auto& owned_call = call_of(command.attempt);
  auto& call = *owned_call;
  if (command.to == node_context_.self.node()) {
    stamp_request(call, command, now);
    auto frame = wire::copy_to_frame(call.envelope().message());
    if (!local_requests_ || !local_requests_->put(frame))
      core_.on_send_failed(command.attempt, "this node is stopping", now, actions_);
    return;
  }
  const auto target = connections_.find(command.to, command.attempt);
  if (!target) return core_.on_send_failed(command.attempt, "not connected", now, actions_);
  stamp_request(call, command, now);
  const auto message = call.envelope().message();
  const auto words = message.words();
  if (const auto limit = target->max_message_size; words * sizeof(capnp::word) > limit)
    return core_.on_request_too_large(
        command.attempt,
        "the request size is " + wire::describe_oversize(words, {.max_message_size = limit}) + " of node " +
            connections_.label_of(command.to).name + "; send less data, or raise the limit on that node",
        now, actions_);
  switch (net::connection::needs_chunking(words)
              ? target->connection->send_chunked(message, owned_call, command.attempt.value)
              : target->connection->send(message, net::connection::when_full::reject)) {
    case net::connection::send_result::queued:
      return;
    case net::connection::send_result::full:
      return core_.on_send_failed(command.attempt, "the connection's send buffer is full", now, actions_);
    case net::connection::send_result::unsupported:  // Every peer knows requests.
    case net::connection::send_result::closed:
      return core_.on_send_failed(command.attempt, "the connection has just closed", now, actions_);
  }
}

void router_actor::stamp_request(outgoing_call& call, const send_attempt& command, time_point now) const {
  const auto& spec = call.spec;
  auto trace = spec.trace;
  trace.span = rpc::span_of(command.attempt, node_context_.self);
  call.envelope().stamp(
      {.attempt = command.attempt,
       .call = command.call,
       .number = command.number,
       .criticality = spec.traits.criticality_or_normal(),
       .redirect_threshold = command.redirect_threshold,
       .remaining = command.remaining,
       .stream_credit =
           call.response_stream ? call.response_stream->initial_credit(channel_->open_stream_count) : 0,
       .sent_micros = static_cast<std::uint32_t>(to_micros(now.time_since_epoch())),
       .chain_age = now - spec.chain_started,
       .admit_cycle = spec.is_reentrant},
      trace);
  if (call.client_deadline != never) call.envelope().set_client_timeout(call.client_deadline - now);
  // A read has no sequence number, but its actor must know of lost attempts to detect that it crashes nodes.
  if (call.sequence == 0 && (command.lost_attempts == 0 || !is_actor_call(spec) || spec.pinned_node)) return;
  const auto earlier =
      call.sequence != 0 ? open_actor_calls_.acknowledge(*spec.affinity, now) : rpc::acknowledgment();
  call.envelope().set_deduplication(
      {router_id_, call.sequence, earlier, command.lost_attempts, now - call.started});
}

void router_actor::perform(cancel_attempt command) {
  // If a large request has been sent only in part, discard the rest instead of sending a cancel frame. The
  // replica never executes an incomplete request.
  auto* const connection = connections_.connection_for(command.to, command.attempt);
  if (connection != nullptr && connection->cancel_chunked(command.attempt.value)) return;
  send_control_frame(command.to, command.attempt, wire::encode(wire::cancel{command.attempt}));
}

void router_actor::send_control_frame(node_id node, attempt_id attempt,
                                      const wire::outgoing_message& message) {
  if (node == node_context_.self.node()) {
    auto frame = wire::copy_to_frame(message);
    if (local_requests_) (void)local_requests_->put(frame);
  } else if (auto* const connection = connections_.connection_for(node, attempt)) {
    (void)connection->send(message, net::connection::when_full::append);
  }
}

// Load probes are best effort. A probe that cannot be sent now is dropped, because another one will follow.
void router_actor::perform(probe command) {
  if (const auto target = connections_.find(command.to))
    (void)target->connection->send(wire::encode(wire::load_query{core_.services()[command.service].name,
                                                                 command.service, command.method}),
                                   net::connection::when_full::reject);
}

// --- Streams ---------------------------------------------------------------------------------------

void router_actor::resume_stream(call_ptr call, duration delay) {
  const auto start = [this, call = std::move(call)] {
    call->started = runtime::now();
    call->spec.chain_started = never;
    call->spec.deadline = call->started + std::min<duration>(call->spec.traits.timeout, wire::max_timeout);
    auto* const hooks = channel_->interception_of(*call);
    if (hooks == nullptr || !hooks->intercept(call)) start_call(call, call->started);
  };
  // Do not start the call from inside `run_actions`. It could take the slot of a call that is still being
  // completed.
  if (delay == duration::zero() && !running_actions_) return start();
  run_at(runtime::now() + delay, start);
}

void router_actor::run_at(time_point due, std::function<void()> work) {
  loop_.post_at(due, [this, running = std::weak_ptr(running_token_), work = std::move(work)] {
    if (running.expired()) return;
    work();
    run_batch();
  });
}

// --- Completing calls ------------------------------------------------------------------------------

call_ptr router_actor::take_call(call_id id) {
  auto call = std::move(calls_[router_core::slot_of(id)]);
  if (call->sequence != 0)
    open_actor_calls_.end(*call->spec.affinity, call->sequence, core_.history(id), call->spec.deadline);
  return call;
}

result<void> router_actor::on_response(node_id node, wire::message_ptr response, time_point now) {
  auto reply = wire::read_reply(*response);
  if (!reply) return reply.error();
  if (streams_.on_final_response(node, *reply, response, now)) return {};
  const bool is_result = core_.on_response(reply->attempt, to_attempt_response(*reply, node), now, actions_);
  run_actions();
  if (!is_result) return {};
  auto call = take_call(router_core::call_of(reply->attempt));
  call->replica = node;
  if (const auto& failed = reply->failed) {
    auto failure = build_call_error(*call, {failed->code, ""}, failed->advice);
    // A handler's message stays as it is, so a warning that the router has added becomes the hint.
    failure.hint = std::exchange(failure.message, failed->message);
    failure.details = wire::details_of(*failed);
    failure.is_message_public = failed->is_message_public;
    fail_call(std::move(call), std::move(failure), std::move(reply->metadata));
    return {};
  }
  if (reply->opens_stream) {
    if (call->response_stream && !reply->headers_follow)
      call->response_stream->receive_headers(std::move(reply->metadata.headers));
    streams_.open(call, reply->attempt, node, reply->stream_credit);
  } else {
    if (!reply->metadata.empty()) call->receive_final_metadata(std::move(reply->metadata));
    if (call->response_stream) call->response_stream->end();
  }
  call->succeed(std::move(response), reply->results);
  complete_call(std::move(call));
  return {};
}

void router_actor::perform(router::finish&& command) {
  if (command.winner) return;  // `on_response` has the message, and completes the call
  auto call = take_call(command.call);
  auto failure = build_call_error(*call, std::move(command.failure), command.advice);
  if (const auto history = core_.history(command.call); !history.empty()) call->replica = history.back().node;
  fail_call(std::move(call), std::move(failure));
}

void router_actor::fail_call(call_ptr call, call_error failure, rpc::response_metadata metadata) {
  if (call->failed_after_retry && has_used_retries(core_.history(call->id))) *call->failed_after_retry = true;
  // If another call will try to resume the stream, detach the stream so that this failure does not end it.
  if (call->response_stream && streams_.retry_resumption(*call, failure.code, core_.now()))
    call->response_stream = nullptr;
  call->receive_final_metadata(std::move(metadata));
  call->fail(std::move(failure));
  complete_call(std::move(call));
}

call_error router_actor::build_call_error(const outgoing_call& call, error cause, rpc::retry_advice advice) {
  const auto now = runtime::now();
  const auto idempotency = call.spec.traits.idempotency;
  auto failure = call.make_error(cause.code, std::move(cause.message));
  failure.elapsed = now - call.started;
  failure.timeout = call.spec.deadline - call.started;
  failure.advice = advice;
  failure.call_id = call_name(node_context_.self, call.id);
  const auto history = core_.history(call.id);
  if (!history.empty() && failure.code == code::resource_exhausted)
    failure.retry_after = history.back().retry_after;
  failure.may_have_executed = call.has_stream_started() || router::may_have_executed(history);
  append_unknown_outcome_warning(failure.message, history, idempotency);
  for (std::size_t i = 0; i < history.size(); ++i) {
    const auto& attempt = history[i];
    auto [name, address] = connections_.label_of(attempt.node);
    failure.attempts.push_back(
        {.node = std::move(name),
         .address = std::move(address),
         .score = attempt.score,
         .elapsed = (attempt.ended == attempt.started ? now : attempt.ended) - attempt.started,
         .outcome = summarize_attempt(history, i, idempotency)});
  }
  return failure;
}

void router_actor::complete_call(call_ptr call) {
  if (call->response_stream) streams_.on_call_completed(*call);
  if (!std::exchange(call->is_intercepted, false)) return deliver_to_caller(std::move(call));
  auto* const hooks = channel_->interception_of(*call);
  hooks->on_completed(std::move(call));
}

void router_actor::deliver_to_caller(call_ptr call) {
  const auto service = call->spec.service_name, method = call->spec.method_name;
  const auto name_storage = call->name_storage;
  if (const auto thrown = catch_exception([&] { outgoing_call::finish(std::move(call)); }))
    error_log_("the completion callback of a call to " + std::string(service) + "." + std::string(method) +
               " threw " + *thrown);
}

// --- Membership ------------------------------------------------------------------------------------

void router_actor::attach_to_node(std::shared_ptr<runtime::inbox<wire::frame>> requests,
                                  std::function<void(std::vector<identity>)> on_peers_alive) {
  local_requests_ = std::move(requests);
  connections_.set_liveness_callback(std::move(on_peers_alive));
}

void router_actor::update_nodes(std::vector<node_change> changes) {
  for (auto& change : changes) node_changes_.post(std::move(change));
  runtime::send(address(), messages::apply_changes{});
}

void router_actor::apply_node_changes() {
  std::vector<node_change> changes;
  node_changes_.take(changes);
  // After `take`, so that a change cannot overtake the policies that were set before it.
  if (const auto version = channel_->policies.version(); version != std::exchange(policies_version_, version))
    core_.set_traffic_policies(channel_->policies.all());
  for (const auto& change : changes)
    if (change.view.self.node == node_context_.self.node())
      on_node_change(change.view, runtime::now());
    else
      connections_.update_node(change, runtime::now());
}

// --- Timers and shutdown ---------------------------------------------------------------------------

void router_actor::on_timer() {
  const auto now = runtime::now();
  core_.tick(now, actions_);
  run_actions();
  if (now >= connections_.next_check()) {
    connections_.check(now);
    run_actions();
    for (const auto node : std::exchange(unresponsive_nodes_, {})) streams_.move_away_from(node);
  }
  if (now >= streams_.next_check()) streams_.check(now);
  on_batch_end();
}

void router_actor::on_batch_end() {
  if (const auto count = streams_.count(); count != published_stream_count_)
    channel_->open_stream_count += count - std::exchange(published_stream_count_, count);
  if (!timer_) return;
  timer_->fire_by(std::min({core_.next_deadline(), connections_.next_check(), streams_.next_check()}));
}

void router_actor::stop() {
  run_batch();
  // Make `run_actions` do nothing from now on, because all calls are about to fail.
  running_actions_ = true;
  for (auto& call : calls_) {
    if (!call) continue;
    call->fail(
        build_call_error(*call, {code::cancelled, "this node is stopping"}, rpc::retry_advice::may_retry));
    core_.cancel(call->id, runtime::now(), actions_);  // The core must not refer to a completed call.
    complete_call(std::exchange(call, nullptr));
  }
  for (auto& pending : inbox_.close()) {
    if (auto* delivery = std::get_if<channel_impl::delivery>(&pending))
      deliver_to_caller(std::move(delivery->call));
    auto* call = std::get_if<call_ptr>(&pending);
    if (call == nullptr) continue;
    (*call)->fail(node_stopped_error(**call));
    complete_call(std::move(*call));
  }
  streams_.fail_all("this node is stopping");
  connections_.close_all("the node is stopping");
  running_token_ = nullptr;
  timer_->stop();
  loop_.dispose(std::move(timer_));
  quit();
}

// --- Events of the connection pool ---------------------------------------------------------------------

void router_actor::on_node_change(const node_view& view, time_point now) {
  std::vector<std::string_view> added_services;
  for (const auto& service : view.services)
    if (!core_.peers().is_served_by(view.self, service.name)) added_services.push_back(service.name);
  core_.on_node_changed(view, now, actions_);
  run_actions();
  for (const auto service : added_services)
    if (core_.peers().is_served_by(view.self, service))
      streams_.on_replica_added(service, view.self, core_.peers().replica_count(service), now);
  if (view.status != node_status::draining) return;
  // Move the streams that are open or opening now. A later stream would come straight back, because the
  // router picks a draining node only if it has no alternative.
  const auto node = view.self.node;
  for (const auto attempt : attempts_on(node))
    when_stream_is_open(attempt, node, now,
                        [this, attempt](time_point) { streams_.move_to_other_replica(attempt); });
}

void router_actor::when_stream_is_open(attempt_id attempt, node_id node, time_point now,
                                       const std::function<void(time_point)>& callback) {
  if (streams_.is_open(attempt, node)) return callback(now);
  if (!core_.is_in_flight(attempt, node)) return;
  if (!call_of(attempt)->response_stream) return;
  const auto check_again = [=, this] { when_stream_is_open(attempt, node, runtime::now(), callback); };
  run_at(now + open_streams::check_interval, check_again);
}

void router_actor::on_connection_up(node_id node, time_point now) {
  core_.on_link_up(node, now, actions_);
  run_actions();
}

void router_actor::on_connection_down(node_id node, const std::string& reason, time_point now) {
  core_.on_link_down(node, reason, now, actions_);
  run_actions();
  // Resume streams only after `core_` knows about the loss, so that it routes them to other nodes.
  streams_.on_connection_lost(node, reason, now);
}

void router_actor::on_congestion(node_id node, net::connection::owner::congestion state, time_point now) {
  core_.on_link_congested(node, state == net::connection::owner::congestion::started, now, actions_);
  run_actions();
}

void router_actor::on_local_frame(wire::frame frame, time_point now) {
  const auto self = node_context_.self.node();
  if (const auto bytes = frame.words.size_bytes(); bytes > wire::max_unchunked_bytes)
    if (const auto attempt = wire::peek_attempt(frame.words);
        attempt && !on_partial_message(self, *attempt, bytes, now))
      return;
  auto opened = wire::open(std::move(frame), node_context_.connection_limits.frames);
  const auto handled = !opened ? opened.error()
                       : (*opened)->kind() == wire::frame_kind::reply
                           ? on_response(self, std::move(*opened), now)
                           : on_stream_message(self, std::move(*opened));
  if (!handled)
    node_context_.log->error("cannot process a response from a local service: {}", handled.error().message);
}

void router_actor::on_load_response(node_id node, const wire::load_response& response, time_point now) {
  core_.on_probe_response(node, static_cast<service_ref>(response.id), response.load, now);
}

// Discarding a message instead of pausing the connection leaves other calls and the keepalive unaffected.
bool router_actor::on_partial_message(node_id node, attempt_id attempt, std::size_t bytes, time_point now) {
  if (streams_.is_open(attempt, node)) return streams_.admit_partial(attempt, bytes, node_context_.memory);
  if (!core_.is_in_flight(attempt, node)) return false;
  const auto id = router_core::call_of(attempt);
  const auto admitted = call_of(attempt)->admit_partial(bytes, node_context_.memory);
  if (admitted) return true;
  // End the call as a cancellation, so that it does not count as a failure of the replica. Then replace
  // CANCELLED with the memory limit's error, which the caller receives.
  core_.cancel(id, now, actions_);
  for (auto& pending : actions_)
    if (auto* const finish_action = std::get_if<router::finish>(&pending);
        finish_action != nullptr && finish_action->call == id)
      finish_action->failure = admitted.error();
  run_actions();
  return false;
}

// --- Replaced connections -----------------------------------------------------------------------------

std::vector<attempt_id> router_actor::attempts_on(node_id node) const {
  auto attempts = core_.attempts_on(node);
  for (const auto attempt : streams_.attempts_on(node)) attempts.push_back(attempt);
  return attempts;
}

bool router_actor::is_in_flight(attempt_id attempt, node_id node) const {
  return core_.is_in_flight(attempt, node) || streams_.is_open(attempt, node);
}

void router_actor::on_connection_replaced(node_id node, const std::set<attempt_id>& attempts,
                                          duration time_left, time_point now) {
  constexpr duration max_window = 30s;
  const auto deadline = now + std::min(time_left / 2, max_window);
  for (const auto attempt : attempts)
    when_stream_is_open(attempt, node, now, [this, attempt, deadline](time_point time) {
      streams_.migrate(attempt, std::max(deadline - time, duration::zero()), time);
    });
}

void router_actor::on_attempts_stranded(node_id node, const std::set<attempt_id>& attempts, time_point now) {
  // The other calls keep waiting, because their only chance is that the old connection recovers.
  for (const auto attempt : attempts)
    if (core_.is_repeatable(attempt))
      core_.lose_attempt(attempt, node, "the connection went silent", now, actions_);
}

void router_actor::on_attempts_lost(node_id node, const std::set<attempt_id>& attempts,
                                    const std::string& reason, time_point now) {
  for (const auto attempt : attempts) core_.lose_attempt(attempt, node, reason, now, actions_);
  run_actions();
  for (const auto attempt : attempts) streams_.on_attempt_lost(attempt, node, reason, now);
}

// --- Inspection and configuration ----------------------------------------------------------------------

router_actor::stats_snapshot router_actor::stats() const {
  const auto& counters = core_.stats();
  stats_snapshot snapshot{.services = core_.snapshot_metrics(runtime::now())};
  using enum metric_kind;
  snapshot.counters = {
      {counter, "calls", counters.calls, "Calls made"},
      {counter, "attempts", counters.attempts, "Attempts started"},
      {counter, "failovers", counters.failovers, "Retries after a rejected or lost attempt"},
      {counter, "stall_hedges", counters.stall_hedges, "Hedged attempts sent because an attempt stalled"},
      {counter, "hedges", counters.hedges, "Hedged attempts for methods that enable hedging"},
      {counter, "calls_throttled", counters.throttled, "Calls that client-side throttling rejected"},
      {counter, "calls_failed", counters.failed, "Calls that ended without a handler's response"},
      {counter, "retry_budget_exhausted", counters.budget_exhausted, "Attempts that the budget prevented"},
      {counter, "redirects", counters.redirects, "Attempts that a busy replica returned"},
      {counter, "misrouted_responses", counters.misrouted_responses, "Responses from the wrong node"},
      {counter, "probes", counters.probes, "Queries for a replica's load sent"},
      {counter, "probe_responses", counters.probe_responses, "Responses to queries for a replica's load"}};
  connections_.collect_stats(snapshot.connections, snapshot.counters);
  return snapshot;
}

result<router_actor::service_view> router_actor::explain(const messages::explain& request) {
  const auto ref = core_.services().find(request.service);
  if (!ref)
    return error{code::not_found, "unknown service '" + request.service +
                                      "': no known node hosts it, and this node has never called it"};
  service_view view{.times = core_.services().method_latencies(*ref)};
  view.method = request.method.value_or(view.times.empty() ? method_id() : view.times.front().method);
  view.replicas = core_.explain(*ref, runtime::now(), view.method, request.key, request.declared_policy);
  return view;
}

}  // namespace troupe::router
