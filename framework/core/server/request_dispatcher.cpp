#include "server/request_dispatcher.hpp"

#include <memory>
#include <utility>

#include <troupe/ids.hpp>
#include <troupe/principal.hpp>

#include "base/admin_services.hpp"
#include "runtime/clock.hpp"
#include "wire/message_converter.hpp"

namespace troupe::server {

namespace {

/// If this node has made `request` to deliver a durable message, makes the message's sender the caller.
void restore_stored_sender(incoming_request& request, std::string_view cluster) {
  const auto& self = *request.head.caller;
  if (!self.peer.is_local) return;  // No peer may name another as its sender.
  const auto fields = wire::read_deduplication(request.message);
  if (!fields || fields->delivery == 0) return;
  sender stored{.id = self.id, .name = std::string(fields->sender_node), .is_stored = true};
  stored.peer = {security::peer::authentication::shared_key, std::string(fields->sender_principal),
                 stored.name == self.name};
  if (!fields->sender_principal.empty()) {
    stored.peer_identity = principal_from_short_name(cluster, fields->sender_principal);
    stored.peer.authenticated_by = security::peer::authentication::certified;
  }
  request.head.caller = std::make_shared<const sender>(std::move(stored));
}

/// Checks that the caller may make `request` for the principal and the end user that it names. If so, records
/// them in the request, where the handler's context finds them. Errors: `permission_denied`;
/// `invalid_argument` if the end user is malformed.
result<void> authorize_delegated(incoming_request& request, const security::authorizer& authorizer,
                                 std::string_view cluster) {
  const auto& caller = *request.head.caller;
  auto delegate = std::make_shared<sender>(caller);
  if (request.head.has_user) {
    auto user = wire::read_user(request.message);
    if (!user) return user.error();
    delegate->user = *std::move(user);
  }
  const auto principal = request.head.on_behalf_of;
  const auto* const user = delegate->user ? &*delegate->user : nullptr;
  if (auto allowed = authorizer.authorize(*request.head.method, caller.peer, principal, user); !allowed)
    return allowed;
  if (!principal.empty()) {
    delegate->name = principal;
    delegate->peer_identity = principal_from_short_name(cluster, principal);
    delegate->forwarded_by = caller.name;
  }
  request.head.caller = std::move(delegate);
  return {};
}

/// Returns the name under which the rate limit counts an authorized request from `connection_peer`. That is
/// the end user, or else the principal for which a gateway calls, or else the principal in the peer's
/// certificate, or else the name of the calling node.
std::string rate_limit_key(const incoming_request& request, const sender& connection_peer) {
  if (const auto& user = request.head.caller->user) return user->principal_name();
  // Any peer may call on behalf of "anonymous", which must not give a client or an operator a second bucket.
  if (!request.head.on_behalf_of.empty() && !is_external_principal(connection_peer.peer.principal))
    return std::string(request.head.on_behalf_of);
  return connection_peer.peer.principal.empty() ? connection_peer.name : connection_peer.peer.principal;
}

[[gnu::cold]] std::optional<failure> node_unavailable(const std::string& node, const char* reason) {
  return failure::retryable(code::unavailable, "node " + node + " " + reason);
}

std::optional<failure> find_method(incoming_request& request) {
  const auto& service = *request.dispatch.service;
  const auto* method = service.find_method(request.head.method_key);
  // Two imports of a .proto file may give a method different ordinals.
  if (const auto layout = request.head.layout;
      !layout.empty() && (method == nullptr || method->layout != layout))
    method = service.find_imported_method(wire::signature_of(layout));
  // The caller may retry, because a replica that runs another release may have the method.
  if (method == nullptr)
    return failure::retryable(code::unimplemented,
                              "this method of " + service.spec.name + " is not implemented");
  request.head.method = method;
  return std::nullopt;
}

std::optional<failure> validate(const incoming_request& request) {
  if (request.message.defect() == wire::message_defect::none) return std::nullopt;
  return failure::refused(code::invalid_argument, wire::describe(request.message.defect()));
}

/// Returns true if the cost comes from the method's annotated parameter. A trusted caller may state it
/// instead.
bool needs_cost(const request_head& head) {
  return head.method->cost != nullptr && head.cost == rpc::no_cost;
}

/// Adapts the request if its caller has another version of an imported schema. The service's actor converts
/// the parameters, unless the cost depends on them.
std::optional<failure> convert(incoming_request& request) {
  if (request.head.layout.empty() || request.head.layout == request.head.method->layout) return std::nullopt;
  if (auto cause = request.make_converter()) return cause;
  return needs_cost(request.head) ? request.convert_params() : std::nullopt;
}

void read_cost(request_head& head) try {
  head.cost = rpc::cost_of(head.method->cost(head.params));
} catch (const kj::Exception&) {
  head.cost = 1;  // The handler reports the malformed parameter.
}

/// Counts the request as load of its client, unless that has left.
void take_load_ticket(dispatch_state& state) {
  if (state.session != nullptr)
    state.load.emplace(state.session->load_total(state.service), state.ticket.work);
}

}  // namespace

request_dispatcher::request_dispatcher(const runtime::node_context& shared, const net::event_loop& loop,
                                       const server::options& options, node_usage& usage,
                                       collaborators callbacks)
    : shared_(shared),
      wake_by_(std::move(callbacks.wake_by)),
      admission_(shared.seed_for(loop)),
      usage_(usage),
      log_denial_(shared.log, "authorization", spdlog::level::info),
      priority_counter_(shared.seed_for(loop)),
      outbox_(std::make_shared<outbox>()),
      responder_(shared, admission_, std::move(callbacks.send_local)),
      streams_(shared, responder_, orphans_, usage, options.max_streams) {}

void request_dispatcher::open(std::function<void()> wake, std::function<void()> on_drain_progress) {
  outbox_->open(
      std::move(wake),
      [this, on_drain_progress = std::move(on_drain_progress)](outbox::owned_request request) {
        respond(std::move(request));
        if (admission_.is_draining()) on_drain_progress();
      },
      [this](stream_part part) { on_stream_part(std::move(part)); });
}

// --- Request path --------------------------------------------------------------------------------------

void request_dispatcher::on_request(std::unique_ptr<incoming_request> request, client_session& session,
                                    hosted_service* service) {
  request->head.caller = session.caller;
  request->dispatch.session = &session;
  request->dispatch.service = service;
  session.requests.add(*request);
  if (const auto cause = run_stages(*request)) return respond(std::move(request), *cause);
  if (request->head.injected_delay <= duration::zero()) return deliver(std::move(request));
  const auto due = runtime::now() + request->head.injected_delay;
  delayed_.emplace(due, std::move(request));
  wake_by_(due);
}

std::optional<failure> request_dispatcher::run_stages(incoming_request& request) {
  if (request.dispatch.service == nullptr)
    return node_unavailable(shared_.name, "does not serve the requested service");
  // A durable message has the rights of its original sender, so restore that before any access check.
  if (request.dispatch.service->spec.choose_instance) restore_stored_sender(request, shared_.cluster);
  // The access rule, the layout and the cost all belong to the method.
  if (auto cause = find_method(request)) return cause;
  // A node that is joining would authorize by incomplete rules.
  if (auto cause = check_joined(request)) return cause;
  // A denied caller must not use up a budget or a rate limit, or have its parameters examined.
  if (auto cause = authorize(request)) return cause;
  // A malformed request gets a final error, rather than a rejection that its caller would retry.
  if (auto cause = validate(request)) return cause;
  // The conversion allocates memory, so the caller must first be within its budget.
  if (auto cause = charge_memory(request)) return cause;
  // The cost is read from parameters in this replica's schema, and admission weighs the request by it.
  if (auto cause = convert(request)) return cause;
  if (needs_cost(request.head)) read_cost(request.head);
  // Admission is last, so that only a request that can run counts as load.
  return admit(request);
}

std::optional<failure> request_dispatcher::check_joined(const incoming_request& request) const {
  if (!is_joining_ || is_admin_service(request.dispatch.service->spec.name)) return std::nullopt;
  if (request.head.caller->peer.is_local && request.head.on_behalf_of.empty()) return std::nullopt;
  return node_unavailable(shared_.name, "has not joined its cluster yet");
}

std::optional<failure> request_dispatcher::authorize(incoming_request& request) {
  auto& head = request.head;
  const auto& authorizer = request.dispatch.service->spec.authorizer;
  const bool is_trusted = head.caller->is_node();  // Delegation replaces the caller.
  const auto allowed = head.has_user || !head.on_behalf_of.empty()
                           ? authorize_delegated(request, authorizer, shared_.cluster)
                           : authorizer.authorize(*head.method, head.caller->peer, {});
  if (!allowed) {
    log_denial_("denied a request from " + head.caller->name + ": " + allowed.error().message);
    // A denial is final, so that the caller does not retry on a more lenient replica.
    return failure::refused(allowed.error().code, allowed.error().message);
  }
  if (!is_trusted) head.reset_priority(rpc::assigned_priority::draw(mix(++priority_counter_)));
  return std::nullopt;
}

std::optional<failure> request_dispatcher::charge_memory(incoming_request& request) const {
  const auto& peer = request.head.caller->budget;
  const auto bytes = request.message.bytes() + peer_budget::request_overhead;
  auto& charge = request.dispatch.charge;
  if (request.head.method->is_streaming) {
    charge = charge_peer(peer, &peer_budget::streams);
    if (const auto client = request.head.on_behalf_of; peer && !client.empty()) {
      // A gateway in this process has already admitted the stream within its client's share of the same
      // budget. Unlike the server, it also distinguishes anonymous clients.
      if (request.dispatch.session->caller->peer.is_local)
        charge.resize(bytes);
      else
        charge = runtime::permit(peer_budget::streams_of(peer, client));
    }
    if (charge.try_resize(bytes)) return std::nullopt;
    // This is not reported as overload, because the caller would then throttle its unary calls too.
    return failure::refused(code::resource_exhausted, streams_.describe_memory_limit());
  }
  if (peer && !peer->can_admit(bytes)) return failure::rejected(peer->rejection(), request.head.kind());
  // A few small requests always fit, so that an operator can still inspect a full node.
  if (const auto& all = *usage_.memory.requests;
      all.used() + bytes > runtime::memory_batch_bytes && !all.has_room(bytes))
    return failure::rejected({admission::reject_reason::memory_limit, all.used() + bytes, all.limit()},
                             request.head.kind());
  charge = charge_peer(peer, &peer_budget::requests, bytes);
  return std::nullopt;
}

std::optional<failure> request_dispatcher::admit(incoming_request& request) {
  using kind = admission::admission_decision::kind;
  const auto decision = decide_admission(request);
  if (decision.action == kind::redirect) return failure::redirected_for_load();
  if (decision.action == kind::reject) return failure::rejected(decision.rejection, request.head.kind());
  request.admit(request.dispatch.service->shared_state, outbox_);
  request.head.params_credit = streaming::stream_window::initial_size(usage_.streams);
  request.head.injected_delay = decision.injected_delay;
  request.dispatch.ticket = decision.ticket;
  request.dispatch.is_in_flight = true;
  take_load_ticket(request.dispatch);
  if (decision.injects_failure)
    return failure::executed(code::internal, "the request failed because of an injected fault");
  return std::nullopt;
}

admission::admission_decision request_dispatcher::decide_admission(const incoming_request& request) {
  auto& service = *request.dispatch.service;
  auto arriving = request.as_arriving();
  const auto guard = service.lock();
  if (!service.admission.has_rate_limit()) return admission_.admit(service.admission, arriving);
  const auto limited_caller = rate_limit_key(request, *request.dispatch.session->caller);
  std::unique_lock<runtime::adaptive_mutex> limiter_guard;
  if (service.rate_limiter_mutex) limiter_guard = std::unique_lock(*service.rate_limiter_mutex);
  arriving.caller = limited_caller;
  arriving.arrived = runtime::now();
  return admission_.admit(service.admission, arriving);
}

void request_dispatcher::deliver(std::unique_ptr<incoming_request> request) {
  auto& service = *request->dispatch.service;
  if (auto& queue = service.queues.front(); queue.is_shared()) {
    request_ptr admitted(request.release());
    if (!queue.push(admitted, runtime::now()))
      admitted->response.fail(failure::rejected({admission::reject_reason::starting}, admitted->head.kind()));
    return;  // Destroying a rejected request sends its response.
  }
  const auto& choose_instance = service.spec.choose_instance;
  auto* instance =
      &service.instances[choose_instance ? choose_instance(*request) % service.instances.size() : 0];
  auto guard = service.lock();
  if (!instance->queue || instance->status.state == ready_state::starting) {
    guard = {};
    const auto cause = failure::rejected({admission::reject_reason::starting}, request->head.kind());
    return respond(std::move(request), cause);
  }
  if (choose_instance && instance->stuck) {
    // Its queue would otherwise use up the in-flight limit that it shares with the healthy instances.
    guard = {};
    return respond(std::move(request),
                   failure::retryable(
                       code::unavailable,
                       "the service instance for this key is stuck; see the log of node " + shared_.name));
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
  for (auto& part : stream_parts_) on_stream_part(std::move(part));
  stream_parts_.clear();
  for (auto& request : returned_) respond(std::move(request));
  returned_.clear();
}

void request_dispatcher::on_stream_part(stream_part part) {
  if (part.stalled) {
    backpressure_.add_producer(
        part.request->head.caller->budget, part.stalled->stalled_since(),
        [stream = part.stalled] { stream->resume(); }, runtime::now());
    return wake_by_(backpressure_.next_poll());
  }
  if (!part.opened) return streams_.forward(std::move(part));
  record_completion(*part.request);
  streams_.open(part);
}

void request_dispatcher::respond(std::unique_ptr<incoming_request> request, const failure& cause) {
  request->response.fail(cause);
  respond(std::move(request));
}

void request_dispatcher::respond(std::unique_ptr<incoming_request> request) {
  if (std::exchange(request->is_deferred, false)) return defer(std::move(request));
  if (request->response.has_stream()) return streams_.end(std::move(request));
  record_completion(*request);
  auto* const session = request->dispatch.session;
  if (session == nullptr) {
    responder_.record_response(*request, request->response.envelope.failed());
    return orphans_.remove(*request);
  }
  session->requests.remove(*request);
  responder_.send(std::move(request), *session);
}

void request_dispatcher::record_completion(incoming_request& request) {
  auto* const service = request.dispatch.service;
  if (service == nullptr) return request.response.envelope.set_load(admission_.empty_report());
  const auto guard = service->lock();
  if (const auto* const rejected = request.response.rejection())
    service->admission.count_rejection(*rejected);
  if (request.execution.shows_persistent_timeouts &&
      service->timeout_warning.record(request.head.method->full_name, runtime::now()))
    shared_.log->warn(
        "{}", service->timeout_warning.text_at(runtime::now(), service->spec.choose_instance != nullptr));
  auto& state = request.dispatch;
  const auto& run = request.execution;
  // A stream with a cost is work in progress, like a long handler, so it counts as load until it ends.
  const bool has_more_work = request.response.has_stream() && request.head.cost != rpc::no_cost;
  const auto spent = run.is_complete() ? run.timings() : rpc::time_spent{};
  if (run.is_complete() && request.response.rejection() == nullptr && !has_more_work)
    service->admission.record_times(state.ticket, spent, request.response.failed(), run.completed_at());
  // Write the load report while this request still counts as in flight, so that the report includes it.
  if (state.session != nullptr) write_load(request, spent);
  if (!request.was_admitted()) return;
  admission_.release(service->admission, state.ticket, request.admission_outcome());
  state.is_in_flight = false;
  if (!has_more_work) return state.load.reset();
  service->admission.add_stream_load(state.ticket.work);
  take_load_ticket(state);  // An overdue request has given up its ticket.
}

void request_dispatcher::write_load(incoming_request& request, const rpc::time_spent& spent) const {
  const auto now = request.execution.is_complete() ? request.execution.completed_at() : runtime::now();
  auto load =
      responder_.load_of(*request.dispatch.service, *request.dispatch.session, now, request.method_number());
  load.spent = spent;
  // If the handler has run, the caller needs this flag to distinguish shedding from a handler's error.
  if (const auto* const rejected = request.response.rejection())
    load.flags = load.flags | admission::load_flag_for(*rejected);
  request.response.envelope.set_load(load);
}

void request_dispatcher::release_if_overdue(incoming_request& request, time_point now) const {
  constexpr duration grace_period = 1s;  // Gives a handler that polls `ctx.cancelled()` time to return.
  auto& state = request.dispatch;
  if (!state.is_in_flight || now < request.head.deadline() + grace_period) return;
  if (!request.cancelled()) request.cancel();  // A frozen caller sends no cancellation.
  const auto guard = state.service->lock();
  if (!state.service->admission.mark_overdue(state.ticket)) return;
  state.is_in_flight = false;
  state.load.reset();
  if (state.service->admission.overdue() == 1)
    shared_.log->warn(
        "service {} is still {} more than {} after the request's deadline; the request no longer counts "
        "toward hosting.max_in_flight. Long-running handlers should check ctx.cancelled()",
        state.service->spec.name,
        state.service->spec.choose_instance ? "waiting for the actor store or a busy actor"
                                            : "running a handler",
        format_duration(grace_period));
}

// --- Memory budgets ------------------------------------------------------------------------------------

void request_dispatcher::defer(std::unique_ptr<incoming_request> request) {
  auto& state = request->dispatch;
  if (state.ticket.is_overdue) return respond(std::move(request), failure::expired());
  // While the request waits for its caller's memory budget, it does not count as in flight. Otherwise it
  // could keep the requests of other callers from being admitted.
  state.is_in_flight = false;
  state.load.reset();
  {
    const auto guard = state.service->lock();
    state.service->admission.defer(state.ticket);
  }
  const auto budget = request->head.caller->budget;
  const auto since = request->head.chain_start();
  const auto held = std::make_shared<std::unique_ptr<incoming_request>>(std::move(request));
  backpressure_.add_producer(
      budget, since, [this, held] { resume(std::move(*held)); }, runtime::now());
  wake_by_(backpressure_.next_poll());
}

void request_dispatcher::resume(std::unique_ptr<incoming_request> request) {
  auto& state = request->dispatch;
  auto& service = *state.service;
  state.is_in_flight = true;
  take_load_ticket(state);
  {
    const auto guard = service.lock();
    service.admission.resume(state.ticket);
  }
  const auto now = runtime::now();
  if (now >= request->head.deadline()) return respond(std::move(request), failure::expired());
  request->head.reset_arrival(now);
  request->admit(service.shared_state, outbox_);
  deliver(std::move(request));
}

void request_dispatcher::when_readable(const std::shared_ptr<peer_budget>& budget,
                                       std::function<void()> resume) {
  backpressure_.add_reader(budget, std::move(resume), runtime::now());
  wake_by_(backpressure_.next_poll());
}

}  // namespace troupe::server
