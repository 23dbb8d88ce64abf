#include "server/request_dispatcher.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <troupe/ids.hpp>
#include <troupe/principal.hpp>

#include "actors/clock.hpp"
#include "base/admin_services.hpp"
#include "base/format_bytes.hpp"
#include "base/rpc/call_chain.hpp"
#include "server/delegation.hpp"
#include "wire/layout.hpp"

namespace troupe::server {

namespace {

/// Returns the name of the service that made the call, for use as a metrics label. Returns an empty
/// name if the caller's certificate is not a node's, because only nodes host services.
std::string_view calling_service(const incoming_request& request) {
  const auto* const certificate = request.peer_identity();
  if (certificate != nullptr && certificate->kind != principal_kind::node) return {};
  return request.chain().empty() ? request.head().background_caller : rpc::last_in_chain(request.chain());
}

/// Returns the name under which the rate limit counts an authorized request from `connection_peer`. That is
/// the end user, or else the principal for which a gateway calls, or else the principal in the peer's
/// certificate, or else the name of the calling node.
std::string rate_limit_key(const incoming_request& request, const sender& connection_peer) {
  if (const auto* const user = request.user()) return user->principal_name();
  // Any peer may call on behalf of "anonymous", which must not give a client or an operator a second bucket.
  if (!request.on_behalf_of().empty() && !is_external_principal(connection_peer.peer.principal))
    return std::string(request.on_behalf_of());
  return connection_peer.peer.principal.empty() ? connection_peer.name : connection_peer.peer.principal;
}

/// Updates the per-method and per-caller metrics.
void record_metrics(const incoming_request& request, hosted_service& service, code status) {
  // Count all unimplemented methods together, as method number 0. A caller can invent any number of methods,
  // so separate counters could grow without bound.
  auto& method = service.method_stats.totals_for(status == code::unimplemented ? 0 : request.method().number);
  auto& caller = service.callers.get_or_add(calling_service(request));
  method.record_status(status);
  ++caller.completed;
  caller.failed += status != code::ok;
  caller.cancelled += status == code::cancelled;
  if (!request.was_completed()) return;
  const auto elapsed = request.completed() - request.arrived();  // For a stream, the time until it opened.
  method.record_duration(elapsed);
  caller.total_duration += elapsed;
  if (!request.head().background_caller.empty()) caller.background_duration += elapsed;
}

/// Returns true if a handler completed the request and did not send it back unexecuted for a retry. While a
/// virtual actor has no owner, its host sends the same request back many times, under one span id.
bool was_handled(incoming_request& request) {
  if (!request.was_completed()) return false;
  const auto failure = request.failed() ? request.reply().failed() : std::nullopt;
  return !failure || failure->is_final || rpc::may_have_executed(failure->outcome);
}

std::size_t round_down_to_batch(std::size_t bytes) { return bytes - bytes % node_usage::request_batch_bytes; }

/// Converts `cause` to a failure that tells the caller that the handler ran. `cause` must outlive the result.
wire::failure executed_failure(const error& cause) {
  return {.code = cause.code, .outcome = rpc::attempt_outcome::responded, .message = cause.message};
}

/// The message of `check_size` names no node, so a gateway may show it. The gateway's generic message for
/// this code suggests an overload, so a client would retry a call that cannot succeed.
wire::failure oversize_failure(const error& cause) {
  auto failure = executed_failure(cause);
  failure.is_message_public = true;
  return failure;
}

}  // namespace

request_dispatcher::request_dispatcher(const runtime::node_context& shared, const net::event_loop& loop,
                                       const server::options& options, node_usage& usage,
                                       collaborators callbacks)
    : shared_(shared),
      callbacks_(std::move(callbacks)),
      admission_(usage.request_bytes->limit(), shared.seed_for(loop)),
      usage_(usage),
      request_bytes_(usage.request_bytes),
      log_denial_(shared.log, "authorization", spdlog::level::info),
      priority_counter_(shared.seed_for(loop)),
      outbox_(std::make_shared<outbox>()),
      max_streams_(options.max_streams) {}

void request_dispatcher::open(std::function<void()> wake, std::function<void()> on_drain_progress) {
  outbox_->open(
      std::move(wake),
      [this, on_drain_progress = std::move(on_drain_progress)](outbox::owned_request request) {
        respond(std::move(request));
        if (admission_.is_draining()) on_drain_progress();
      },
      [this](stream_part part) { forward(std::move(part)); });
}

// --- Request path --------------------------------------------------------------------------------------

void request_dispatcher::on_request(std::unique_ptr<incoming_request> request, client_session& session,
                                    hosted_service* service) {
  request->set_sender(session.caller);
  request->dispatch.session = &session;
  request->dispatch.service = service;
  session.requests.add(*request);
  if (service == nullptr) {
    request->fail(code::unavailable, "node " + shared_.name + " does not serve the requested service",
                  rpc::attempt_outcome::rejected);
    return respond(std::move(request));
  }
  const auto stored = service->spec.choose_instance && session.caller->peer.is_local
                          ? find_stored_sender(*request, *session.caller, shared_.cluster)
                          : nullptr;
  if (stored) request->set_sender(stored);
  if (!authorize(*request, stored ? *stored : *session.caller, *service)) return respond(std::move(request));
  if (const auto defect = request->message().defect(); defect != wire::message_defect::none) {
    request->refuse(code::invalid_argument, wire::describe(defect));
    return respond(std::move(request));
  }
  if (!charge_or_reject(*request)) return respond(std::move(request));
  if (const auto layout = request->head().layout;
      !layout.empty() && layout != request->method().layout && !request->make_converter())
    return respond(std::move(request));
  if (!request->read_cost()) return respond(std::move(request));
  const auto decision = decide_admission(*request, session, *service);
  switch (decision.action) {
    case admission::admission_decision::kind::admit:
      return admit(std::move(request), decision);
    case admission::admission_decision::kind::redirect:
      request->redirect_for_load();
      return respond(std::move(request));
    case admission::admission_decision::kind::reject:
      request->reject(decision.rejection);
      return respond(std::move(request));
  }
}

admission::admission_decision request_dispatcher::decide_admission(const incoming_request& request,
                                                                   const client_session& session,
                                                                   hosted_service& service) {
  auto arriving = request.as_arriving();
  arriving.bytes_on_other_loops = usage_.request_bytes->used() - request_bytes_.size();
  const auto guard = service.lock();
  if (!service.admission.has_rate_limit()) return admission_.admit(service.admission, arriving);
  const auto limited_caller = rate_limit_key(request, *session.caller);
  std::unique_lock<runtime::adaptive_mutex> limiter_guard;
  if (service.rate_limiter_mutex) limiter_guard = std::unique_lock(*service.rate_limiter_mutex);
  arriving.caller = limited_caller;
  arriving.arrived = runtime::now();
  return admission_.admit(service.admission, arriving);
}

bool request_dispatcher::authorize(incoming_request& request, const sender& caller,
                                   const hosted_service& service) {
  const auto& authorizer = service.spec.authorizer;
  const auto* method = service.find_method(request.head().method);
  // Two imports of a .proto file may give a method different ordinals.
  if (const auto layout = request.head().layout;
      !layout.empty() && (method == nullptr || method->layout != layout))
    method = service.find_imported_method(wire::signature_of(layout));
  if (method == nullptr) {
    // The caller may retry, because a replica that runs another release may have the method.
    request.fail(code::unimplemented, "this method of " + service.spec.name + " is not implemented",
                 rpc::attempt_outcome::rejected);
    return false;
  }
  request.set_method(*method);
  if (is_joining_ && !is_admin_service(service.spec.name) &&
      !(caller.peer.is_local && request.on_behalf_of().empty())) {
    request.fail(code::unavailable, "node " + shared_.name + " has not joined its cluster yet",
                 rpc::attempt_outcome::rejected);
    return false;
  }
  const auto allowed = request.claims_user() || !request.on_behalf_of().empty()
                           ? authorize_delegated(request, caller, authorizer, *method, shared_.cluster)
                           : authorizer.authorize(*method, caller.peer, {});
  if (!allowed) {
    log_denial_("denied a request from " + caller.name + ": " + allowed.error().message);
    // A denial is final, so that the caller does not retry on a more lenient replica.
    request.refuse(allowed.error().code, allowed.error().message);
    return false;
  }
  if (caller.peer_identity && caller.peer_identity->kind != principal_kind::node)
    request.reset_priority(method->criticality, rpc::assigned_priority::draw(mix(++priority_counter_)));
  return true;
}

void request_dispatcher::admit(std::unique_ptr<incoming_request> request,
                               const admission::admission_decision& decision) {
  auto& service = *request->dispatch.service;
  request_bytes_.resize(round_down_to_batch(admission_.request_bytes()));
  request->admit(service.shared_state, outbox_);
  request->set_params_credit(streaming::stream_window::initial_size(usage_.streams));
  request->dispatch.ticket = decision.ticket;
  request->dispatch.session->load_of(&service) += decision.ticket.work;
  if (decision.injects_failure) {
    request->fail(code::internal, "the request failed because of an injected fault",
                  rpc::attempt_outcome::responded);
    return respond(std::move(request));
  }
  if (decision.injected_delay > duration::zero()) {
    request->set_injected_delay(decision.injected_delay);
    const auto due = runtime::now() + decision.injected_delay;
    delayed_.emplace(due, std::move(request));
    return callbacks_.wake_by(due);
  }
  deliver(std::move(request));
}

void request_dispatcher::deliver(std::unique_ptr<incoming_request> request) {
  auto& service = *request->dispatch.service;
  if (auto& queue = service.queues.front(); queue.is_shared()) {
    request_ptr admitted(request.release());
    if (!queue.push(admitted, runtime::now())) admitted->reject({admission::reject_reason::starting});
    return;  // Destroying a rejected request sends its response.
  }
  const auto& choose_instance = service.spec.choose_instance;
  auto* instance =
      &service.instances[choose_instance ? choose_instance(*request) % service.instances.size() : 0];
  auto guard = service.lock();
  if (!instance->queue || instance->status.state == ready_state::starting) {
    guard = {};
    request->reject({admission::reject_reason::starting});
    return respond(std::move(request));
  }
  if (choose_instance && instance->stuck) {
    // Its queue would otherwise use up the in-flight limit that it shares with the healthy instances.
    guard = {};
    request->fail(code::unavailable,
                  "the service instance for this key is stuck; see the log of node " + shared_.name,
                  rpc::attempt_outcome::rejected);
    return respond(std::move(request));
  }
  runtime::run_queue::item item = request_ptr(request.release());
  // If the actor has just crashed, its queue is closed and `put` fails. Destroying `item` then fails the
  // request as not executed and sends the response, so the lock must be released first.
  (void)instance->queue->put(item);
  guard = {};
}

void request_dispatcher::deliver_due(time_point now) {
  while (!delayed_.empty() && delayed_.begin()->first <= now) {
    auto due = delayed_.extract(delayed_.begin());
    deliver(std::move(due.mapped()));
  }
  if (now != never) backpressure_.poll(now);  // The server actor passes `never` as `now` when it is stopping.
}

// --- Response path -------------------------------------------------------------------------------------

void request_dispatcher::process_outbox() {
  outbox_->take(stream_parts_, returned_);
  for (auto& part : stream_parts_) forward(std::move(part));
  stream_parts_.clear();
  for (auto& request : returned_) respond(std::move(request));
  returned_.clear();
}

void request_dispatcher::respond(std::unique_ptr<incoming_request> request) {
  if (request->is_deferred()) return defer(std::move(request));
  if (request->has_stream()) return end_stream(std::move(request));
  record_completion(*request);
  auto* const session = request->dispatch.session;
  if (session == nullptr) {
    record_response(*request, request->reply().failed());
    return orphans_.remove(*request);
  }
  session->requests.remove(*request);
  send(std::move(request), *session);
}

void request_dispatcher::record_response(incoming_request& request,
                                         const std::optional<wire::failure>& failure) {
  // Do not count a request that was sent back unexecuted for the caller to resend to another replica.
  if (request.dispatch.service != nullptr &&
      (!failure || failure->outcome != rpc::attempt_outcome::redirected))
    record_status(request, failure ? failure->code : code::ok);
}

void request_dispatcher::record_status(incoming_request& request, code status) {
  auto& service = *request.dispatch.service;
  if (request_log_ && was_handled(request)) request_log_->on_request_completed(request, status);
  const auto guard = service.lock();
  record_metrics(request, service, status);
  if (request.has_stream() && status != code::ok && status != code::cancelled)
    service.admission.count_failed_stream();
}

void request_dispatcher::record_completion(incoming_request& request) {
  auto* const service = request.dispatch.service;
  if (service == nullptr) return request.reply().set_load(admission_.empty_report());
  const auto guard = service->lock();
  if (const auto* const rejected = request.rejection()) service->admission.count_rejection(*rejected);
  if (request.shows_persistent_timeouts &&
      service->timeout_warning.record(request.method().full_name, runtime::now()))
    shared_.log->warn(
        "{}", service->timeout_warning.text_at(runtime::now(), service->spec.choose_instance != nullptr));
  // Write the load report while this request still counts as in flight, so that the report includes it.
  auto* const session = request.dispatch.session;
  auto* const session_load = session != nullptr ? &session->load_of(service) : nullptr;
  const auto& ticket = request.dispatch.ticket;
  const bool has_more_work = request.has_stream() && request.cost() != rpc::no_cost;
  if (request.was_completed() && request.rejection() == nullptr && !has_more_work)
    service->admission.record_times(ticket, request.timings(), request.failed(), request.completed());
  if (session_load != nullptr) write_load(request, *service, *session_load);
  if (!request.was_admitted()) return;
  release_slot(request, *service);
  if (session_load != nullptr && !ticket.is_overdue) *session_load -= ticket.work;
  if (has_more_work) begin_stream_load(request);
}

void request_dispatcher::begin_stream_load(incoming_request& request) {
  auto& state = request.dispatch;
  state.stream_load = state.ticket.work;
  state.service->admission.add_stream_load(state.stream_load);
  if (state.session != nullptr) state.session->load_of(state.service) += state.stream_load;
}

void request_dispatcher::end_stream_load(incoming_request& request) {
  auto& state = request.dispatch;
  if (state.stream_load == 0) return;
  const auto now = runtime::now();
  auto spent = request.timings();
  spent.suspended += now - request.completed();
  const bool is_cut_short = state.session == nullptr || request.stream_failure();
  if (state.session != nullptr) state.session->load_of(state.service) -= state.stream_load;
  const auto guard = state.service->lock();
  state.service->admission.add_stream_load(-state.stream_load);
  state.service->admission.record_times(state.ticket, spent, is_cut_short, now);
}

void request_dispatcher::write_load(incoming_request& request, hosted_service& service,
                                    double session_load) const {
  const auto now = request.was_completed() ? request.completed() : runtime::now();
  auto load = load_of(service, session_load, now);
  if (request.was_completed()) load.spent = request.timings();
  // If the handler has run, the caller needs this flag to distinguish shedding from a handler's error.
  if (const auto* const rejected = request.rejection())
    load.flags = load.flags | admission::load_flag_for(rejected->reason);
  request.reply().set_load(load);
}

void request_dispatcher::release_slot(const incoming_request& request, hosted_service& service) {
  admission_.release(service.admission, request.dispatch.ticket, request.admission_outcome());
  request_bytes_.resize(round_down_to_batch(admission_.request_bytes()));
}

void request_dispatcher::release_overdue_slots(const client_session& session, time_point now) const {
  session.requests.for_each([&](incoming_request& request) { release_if_overdue(request, now); });
}

void request_dispatcher::release_overdue_slots(time_point now) const {
  orphans_.for_each([&](incoming_request& request) { release_if_overdue(request, now); });
}

void request_dispatcher::release_if_overdue(incoming_request& request, time_point now) const {
  constexpr duration grace_period = 1s;  // Gives a handler that polls `ctx.cancelled()` time to return.
  auto& state = request.dispatch;
  if (state.deferred) return;
  if (!request.was_admitted() || state.ticket.is_overdue || state.is_stream ||
      now < request.deadline() + grace_period)
    return;
  if (!request.cancelled()) request.cancel();  // A frozen caller sends no cancellation.
  const auto guard = state.service->lock();
  if (!state.service->admission.mark_overdue(state.ticket)) return;
  if (state.session != nullptr) state.session->load_of(state.service) -= state.ticket.work;
  if (state.service->admission.overdue() == 1)
    shared_.log->warn(
        "service {} is still {} more than {} after the request's deadline; the request no longer counts "
        "toward hosting.max_in_flight. Long-running handlers should check ctx.cancelled()",
        state.service->spec.name,
        state.service->spec.choose_instance ? "waiting for the actor store or a busy actor"
                                            : "running a handler",
        format_duration(grace_period));
}

void request_dispatcher::send(std::unique_ptr<incoming_request> request, const client_session& session) {
  const auto envelope = request->reply().message();
  const auto words = envelope.words();
  const auto oversize = check_size("the response size is", words, session);
  const bool is_chunked = session.connection != nullptr && net::connection::needs_chunking(words);
  if (oversize || request->is_response_over_budget() || (!is_chunked && !may_copy(*request, words))) {
    const auto cause = oversize ? *oversize : unread_responses_error(*request->budget());
    wire::reply_envelope replacement;
    replacement.set_attempt_id(request->attempt());
    replacement.set_load(request->reply().load());
    // A response that was discarded for lack of memory is reported as lost, so that
    // the caller may retry the call if it is idempotent.
    const wire::failure lost{
        .code = cause.code, .outcome = rpc::attempt_outcome::lost, .message = cause.message};
    replacement.fail(oversize ? oversize_failure(cause) : lost);
    record_response(*request, replacement.failed());
    return send(replacement.message(), session);
  }
  record_response(*request, request->reply().failed());
  if (!is_chunked) return send(envelope, session);
  const auto attempt = request->attempt().value;
  session.connection->send_chunked(envelope, std::shared_ptr<const void>(std::move(request)), attempt);
}

std::optional<error> request_dispatcher::check_size(std::string_view prefix, std::size_t words,
                                                    const client_session& session) const {
  const std::uint64_t own_limit = shared_.connection_limits.frames.max_message_size;
  const auto limit = std::min(own_limit, session.max_message_size);
  if (words * sizeof(capnp::word) <= limit) return std::nullopt;
  return error{code::resource_exhausted, std::string(prefix) + " " +
                                             wire::describe_oversize(words, {.max_message_size = limit}) +
                                             (limit < own_limit ? " of the caller" : "")};
}

void request_dispatcher::send(const wire::outgoing_message& reply, const client_session& session) const {
  if (session.connection == nullptr) return callbacks_.send_local(wire::copy_to_frame(reply));
  session.connection->send(reply, net::connection::when_full::append);
}

rpc::load_report request_dispatcher::make_load_report(hosted_service& service, client_session& session,
                                                      time_point now) const {
  const auto guard = service.lock();
  return load_of(service, session.load_of(&service), now);
}

rpc::load_report request_dispatcher::load_of(const hosted_service& service, double session_load,
                                             time_point now) const {
  auto load = admission_.report(service.admission, session_load, now);
  // A stream opens quickly even if it then has to queue, so the averages miss that delay.
  if (service.shared_state.stream_waits.load(std::memory_order_relaxed) > 0)
    load.recent.queue_delay = std::max(load.recent.queue_delay, service.shared_state.last_stream_wait.load());
  if (const auto& metrics = service.shared_state.load_metrics; !metrics.empty())
    load.metrics = metrics.encode(encoded_metrics_, now);
  return load;
}

// --- Memory budgets ------------------------------------------------------------------------------------

error request_dispatcher::unread_responses_error(const peer_budget& budget) const {
  return {code::resource_exhausted,
          "node " + shared_.name + " already holds " + format_bytes(budget.responses.used()) +
              " of responses that this caller has not read; make fewer concurrent calls, or raise " +
              "server.max_memory_bytes, of which one peer gets a share (" + format_bytes(budget.max_bytes()) +
              ")"};
}

bool request_dispatcher::charge_or_reject(incoming_request& request) {
  const auto& budget = request.budget();
  if (budget == nullptr) return true;
  const auto bytes = request.bytes() + peer_budget::request_overhead;
  if (budget->can_admit(bytes)) {
    request.dispatch.charge = charge_peer(budget, &peer_budget::requests, bytes);
    return true;
  }
  request.reject(budget->rejection());
  return false;
}

bool request_dispatcher::may_copy(const incoming_request& request, std::size_t words) {
  const auto bytes = words * sizeof(capnp::word);
  return bytes <= wire::max_unchunked_bytes || !request.budget() ||
         request.budget()->may_keep_response(bytes);
}

void request_dispatcher::defer(std::unique_ptr<incoming_request> request) {
  auto& state = request->dispatch;
  if (state.ticket.is_overdue) {
    request->expire();
    return respond(std::move(request));
  }
  // While the request waits for its caller's memory budget, it does not count as in flight. Otherwise it
  // could keep the requests of other callers from being admitted.
  state.deferred = true;
  if (state.session != nullptr) state.session->load_of(state.service) -= state.ticket.work;
  {
    const auto guard = state.service->lock();
    state.service->admission.defer(state.ticket);
  }
  const auto budget = request->budget();
  const auto since = request->chain_start();
  const auto held = std::make_shared<std::unique_ptr<incoming_request>>(std::move(request));
  backpressure_.add_producer(
      budget, since, [this, held] { resume(std::move(*held)); }, runtime::now());
  callbacks_.wake_by(backpressure_.next_poll());
}

void request_dispatcher::resume(std::unique_ptr<incoming_request> request) {
  auto& state = request->dispatch;
  auto& service = *state.service;
  state.deferred = false;
  if (state.session != nullptr) state.session->load_of(&service) += state.ticket.work;
  {
    const auto guard = service.lock();
    service.admission.resume(state.ticket);
  }
  const auto now = runtime::now();
  if (now >= request->deadline()) {
    request->expire();
    return respond(std::move(request));
  }
  request->reset_arrival(now);
  request->admit(service.shared_state, outbox_);
  deliver(std::move(request));
}

void request_dispatcher::defer_stream(const stream_part& part) {
  backpressure_.add_producer(
      part.request->budget(), part.stalled->stalled_since(), [stream = part.stalled] { stream->resume(); },
      runtime::now());
  callbacks_.wake_by(backpressure_.next_poll());
}

void request_dispatcher::when_readable(const std::shared_ptr<peer_budget>& budget,
                                       std::function<void()> resume) {
  backpressure_.add_reader(budget, std::move(resume), runtime::now());
  callbacks_.wake_by(backpressure_.next_poll());
}

// --- Streams -------------------------------------------------------------------------------------------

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
        return abort_stream(*part.request, oversize_failure(*oversize), *session);
  send_on_stream(part.request->attempt(), std::move(part.frames), *session);
}

void request_dispatcher::abort_stream(incoming_request& request, const wire::failure& cause,
                                      client_session& session) {
  request.dispatch.abort_status = cause.code;
  send_end(request, cause, session, with_metadata::no);
  cancel(session, request.attempt());
}

void request_dispatcher::send_credit(const stream_part& part) const {
  auto* const session = part.request->dispatch.session;
  if (session == nullptr) return;
  const auto attempt = part.request->attempt();
  const auto found = session->streams.find(attempt.value);
  if (found == session->streams.end()) return;
  found->second.stream->params()->on_credit_sent(part.credit);
  send(wire::encode(wire::credit{attempt, static_cast<std::uint32_t>(part.credit)}), *session);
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
  // The handler is still running and may fail, so the head takes only the results from the request's reply.
  wire::reply_envelope head;
  head.set_attempt_id(request.attempt());
  head.set_load(request.reply().load());
  head.open_stream(request.params_credit());
  part.headers != nullptr ? head.set_metadata(*part.headers, {}) : head.defer_headers();
  const bool sends_results_last = part.opened->sends_results_last();
  const auto message = sends_results_last ? head.message() : head.message_with_results_of(request.reply());
  const auto failure = check_stream(request, message.words(), head_charge.size());
  // The stream's initial response stays in memory until the stream ends, so keep counting it against the
  // caller's memory budget.
  request.dispatch.charge.resize(request.dispatch.charge.size() + head_charge.size());
  if (const auto oversize = check_size("the response size is", message.words(), *session))
    return abort_stream(request, oversize_failure(*oversize), *session);
  if (failure) return abort_stream(request, executed_failure(*failure), *session);
  if (request.cancelled()) return cancel(*session, request.attempt());
  // The head takes the same path as the results, so that they cannot overtake it.
  sends_results_last ? send(message, *session) : send_on_stream(request.attempt(), message, *session);
  part.opened->on_credit(0);
}

std::optional<error> request_dispatcher::check_stream(const incoming_request& request, std::size_t words,
                                                      std::size_t head_bytes) const {
  if (usage_.streams > max_streams_)
    return error{code::resource_exhausted, "node " + shared_.name + " has reached its limit of " +
                                               std::to_string(max_streams_) +
                                               " open streams (server.max_streams)"};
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
  end_stream_load(*request);
  auto* const session = request->dispatch.session;
  if (session == nullptr) {
    --orphaned_streams_;
    record_status(*request, request->dispatch.abort_status);
    return orphans_.remove(*request);
  }
  const auto entry = session->streams.extract(request->attempt().value);
  const auto failure = request->stream_failure();
  if (failure || entry.empty() || !entry.mapped().stream->sends_results_last()) {
    record_status(*request, failure ? failure->code : code::ok);
    return send_end(*request, failure, *session, with_metadata::yes);
  }
  request->write_metadata(request->reply());
  request->reply().set_load(make_load_report(*request->dispatch.service, *session, runtime::now()));
  send(std::move(request), *session);
}

void request_dispatcher::send_end(const incoming_request& request,
                                  const std::optional<wire::failure>& failure, client_session& session,
                                  with_metadata metadata) const {
  wire::reply_envelope final_reply;
  final_reply.set_attempt_id(request.attempt());
  final_reply.set_load(make_load_report(*request.dispatch.service, session, runtime::now()));
  if (failure) final_reply.fail(*failure);
  if (metadata == with_metadata::yes) request.write_metadata(final_reply);
  // A long message or large error details may exceed a low size limit, which would close the connection.
  const auto words = final_reply.message().words();
  if (const auto oversize =
          check_size(failure ? "the size of the stream's error is" : "the size of the stream's metadata is",
                     words, session))
    return send_end(request, oversize_failure(*oversize), session, with_metadata::no);
  send_on_stream(request.attempt(), final_reply.message(), session);
}

void request_dispatcher::send_on_stream(attempt_id attempt, const wire::outgoing_message& reply,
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
