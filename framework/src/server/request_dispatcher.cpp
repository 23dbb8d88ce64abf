#include "server/request_dispatcher.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/hash.hpp>

#include "rpc/call_chain.hpp"
#include "runtime/clock.hpp"
#include "wire/control_frame_builder.hpp"

namespace troupe::server {

namespace {

/// The service whose handler made the call, as a label for metrics. Clients host no services, so their claim
/// is ignored.
std::string_view calling_service(const incoming_request& request) {
  const auto* const certificate = request.peer_identity();
  if (certificate != nullptr && certificate->kind != principal_kind::node) return {};
  return rpc::last_in_chain(request.chain());
}

/// Tells how it ended.
code count(incoming_request& request, hosted_service& in) {
  const auto failure = request.failed() ? request.reply().failed() : std::nullopt;
  const auto how = failure ? failure->code : code::ok;
  if (failure && failure->how == wire::ending::bounced) return how;  // it goes on elsewhere
  // Whoever calls methods that are not there may make up many.
  auto& method = in.totals.of(how == code::unimplemented ? 0 : request.method_number());
  auto& asker = in.askers.of(calling_service(request));
  method.end(how);
  ++asker.ended;
  asker.failed += how != code::ok;
  if (!request.was_completed()) return how;
  const auto took = request.completed() - request.arrived();
  method.time(took);
  asker.took += took;
  return how;
}

/// Forgets those that are gone.
void show_to(std::vector<std::weak_ptr<request_observer>>& all, incoming_request& request, code how) {
  std::erase_if(all, [&](const std::weak_ptr<request_observer>& each) {
    const auto there = each.lock();
    if (there) there->note(request, request.notes.service->spec.name, how);
    return !there;
  });
}

/// Whether the caller's budget has room for a copy of a response. Small ones are covered by the link's share.
bool may_copy(const incoming_request& request, std::size_t words) {
  const auto bytes = words * sizeof(capnp::word);
  return bytes <= wire::whole_bytes_max || !request.budget() || request.budget()->may_keep_response(bytes);
}

/// `why` outlives it.
wire::failure executed(const error& why) {
  return {.code = why.code, .how = wire::ending::executed, .text = why.message};
}

}  // namespace

request_dispatcher::request_dispatcher(const runtime::node_context& shared, const server_options& options,
                                       collaborators others)
    : shared_(shared),
      others_(std::move(others)),
      admission_(options.max_request_bytes, shared.self.node().value ^ shared.self.epoch().value),
      log_denial_(shared.log, "authorization"),
      outbox_(std::make_shared<outbox>()),
      streams_max_(options.max_streams) {}

void request_dispatcher::open(std::function<void()> wake, std::function<void()> left) {
  outbox_->open(
      std::move(wake),
      [this, left = std::move(left)](outbox::item request) {
        answer(std::move(request));
        if (admission_.draining()) left();
      },
      [this](stream_part part) { forward(std::move(part)); });
}

// --- On its way in -------------------------------------------------------------------------------------

void request_dispatcher::on_request(std::unique_ptr<incoming_request> request, client_session& from,
                                    hosted_service* of) {
  request->came_from(from.node);
  request->notes.from = &from;
  request->notes.service = of;
  from.under_way.add(*request);
  if (of == nullptr) {
    request->fail(code::unavailable, "node " + shared_.name + " does not serve it",
                  incoming_request::executed::no);
    return answer(std::move(request));
  }
  if (!authorize(*request, *from.node, *of)) return answer(std::move(request));
  if (const auto defect = request->message().defect(); defect != wire::message_defect::none) {
    // Reported as executed, because no other replica would accept it either.
    request->fail(code::invalid_argument, wire::describe(defect), incoming_request::executed::yes);
    return answer(std::move(request));
  }
  if (!charge_or_reject(*request)) return answer(std::move(request));
  auto arriving = request->as_arriving();
  if (!from.features.has(wire::feature::redirects)) arriving.bounce_at = 0;
  const auto decision = admission_.admit(of->core, arriving, [&] { return of->gauges.times.under_way(); });
  switch (decision.action) {
    case admission::admission_decision::kind::admit:
      return admit(std::move(request), decision);
    case admission::admission_decision::kind::bounce:
      request->bounce();
      return answer(std::move(request));
    case admission::admission_decision::kind::reject:
      request->reject(decision.rejection);
      return answer(std::move(request));
  }
}

bool request_dispatcher::authorize(incoming_request& request, const sender& from,
                                   const hosted_service& service) {
  const auto& authorizer = service.spec.authorizer;
  const auto* const method = authorizer.find(request.method().interface_id, request.method().ordinal);
  if (method == nullptr) {
    // A replica of another release may have the method, so the caller may try there.
    request.fail(code::unimplemented, "this method of " + service.spec.name + " is not implemented",
                 incoming_request::executed::no);
    return false;
  }
  request.set_method_number(authorizer.number_of(*method));
  if (const auto allowed = authorizer.authorize(*method, from.peer, request.on_behalf_of()); !allowed) {
    log_denial_("denied a request from " + from.name + ": " + allowed.error().message);
    // A denial is final. Reporting it as executed keeps the caller from looking for a more lenient replica.
    request.fail(allowed.error().code, allowed.error().message, incoming_request::executed::yes);
    return false;
  }
  if (const auto principal = request.on_behalf_of(); !principal.empty())
    request.came_from(
        std::make_shared<const sender>(sender{.self = from.self,
                                              .name = std::string(principal),
                                              .shown = principal_from_short_name(shared_.cluster, principal),
                                              .peer = from.peer,
                                              .forwarded_by = from.name}));
  if (from.shown && from.shown->kind != principal_kind::node)
    request.reset_priority(method->criticality,
                           rpc::assigned_level::draw(mix(shared_.self.epoch().value ^ mix(++levels_drawn_))));
  return true;
}

void request_dispatcher::admit(std::unique_ptr<incoming_request> request,
                               const admission::admission_decision& decision) {
  auto& service = *request->notes.service;
  request->admit(service.gauges, outbox_);
  request->gives_credit(streaming::stream_window::beside(streams_));
  ++request->notes.from->in_flight_of(&service);
  if (decision.injects_failure) {
    request->fail(code::internal, "failing on purpose: a fault was injected",
                  incoming_request::executed::yes);
    return answer(std::move(request));
  }
  if (decision.injected_delay > duration::zero()) {
    request->set_injected_delay(decision.injected_delay);
    const auto due = runtime::now() + decision.injected_delay;
    delayed_.emplace(due, std::move(request));
    return others_.wake_by(due);
  }
  deliver(std::move(request));
}

void request_dispatcher::deliver(std::unique_ptr<incoming_request> request) {
  auto& instance = request->notes.service->idlest();
  ++instance.in_flight;
  request->notes.at = &instance;
  auto& queue = *instance.queue;
  runtime::run_queue::item item = request_ptr(request.release());
  // A queue that is closed belongs to an actor that has just died: the item, dropped here, hands the request
  // back unexecuted.
  (void)queue.put(item);
}

void request_dispatcher::deliver_due(time_point now) {
  while (!delayed_.empty() && delayed_.begin()->first <= now) {
    auto due = delayed_.extract(delayed_.begin());
    deliver(std::move(due.mapped()));
  }
  if (now != never) backpressure_.poll(now);  // `never` means that the server stops
}

// --- On its way back -----------------------------------------------------------------------------------

void request_dispatcher::answer_returned() {
  outbox_->take(said_, returned_);
  for (auto& part : said_) forward(std::move(part));
  said_.clear();
  for (auto& request : returned_) answer(std::move(request));
  returned_.clear();
}

void request_dispatcher::answer(std::unique_ptr<incoming_request> request) {
  if (request->must_wait()) return defer(std::move(request));
  if (request->has_stream()) return end_stream(std::move(request));
  record_completion(*request);
  auto* const to = request->notes.from;
  if (to == nullptr) return orphans_.remove(*request);
  to->under_way.remove(*request);
  send(std::move(request), *to);
}

void request_dispatcher::record_completion(incoming_request& request) {
  auto* const service = request.notes.service;
  if (service == nullptr) return request.reply().set_load(admission_.empty_report());
  const auto how = count(request, *service);
  if (request.was_completed() && !observers_.empty()) show_to(observers_, request, how);
  if (const auto* const rejected = request.rejection()) service->core.count_rejection(*rejected);
  // Before it leaves: what is reported includes the request that is answered.
  auto* const from = request.notes.from;
  auto* const yours = from != nullptr ? &from->in_flight_of(service) : nullptr;
  if (yours != nullptr) write_load(request, *service, *yours);
  if (!request.was_admitted()) return;
  release_slot(request, *service);
  if (yours != nullptr && !request.was_slot_released_early()) --*yours;
}

void request_dispatcher::write_load(incoming_request& request, hosted_service& service,
                                    std::uint32_t yours) const {
  const auto now = request.was_completed() ? request.completed() : runtime::now();
  auto load = admission_.report(service.core, service.served(now), yours);
  if (request.was_completed()) load.spent = request.spent();
  if (const auto* const rejected = request.rejection())
    load.flags = load.flags | admission::load_flag_for(rejected->reason);
  request.reply().set_load(load);
}

void request_dispatcher::release_slot(const incoming_request& request, hosted_service& service) {
  if (request.notes.at != nullptr) --request.notes.at->in_flight;
  admission_.release(service.core, request.bytes(), request.ending(), request.was_slot_released_early());
}

void request_dispatcher::free_overdue(const client_session& of, time_point now) const {
  of.under_way.for_each([&](incoming_request& each) { free_if_overdue(each, now); });
}

void request_dispatcher::free_overdue(time_point now) const {
  orphans_.for_each([&](incoming_request& each) { free_if_overdue(each, now); });
}

void request_dispatcher::free_if_overdue(incoming_request& request, time_point now) const {
  constexpr duration grace = 1s;  // whoever looks at ctx.cancelled() now and then has come back by then
  auto& notes = request.notes;
  if (notes.deferred) return;
  if (!request.was_admitted() || request.was_slot_released_early() || now < request.deadline() + grace)
    return;
  if (!notes.service->core.mark_overdue()) return;
  request.release_slot_early();
  if (notes.from != nullptr) --notes.from->in_flight_of(notes.service);
  if (notes.service->core.overdue() == 1)
    shared_.log->warn(
        "{} is still busy with a request whose deadline was over {} ago: its room is free, its handler is "
        "not. A handler that takes long should ask ctx.cancelled()",
        notes.service->spec.name, format_duration(grace));
}

void request_dispatcher::send(std::unique_ptr<incoming_request> request, const client_session& to) const {
  auto& envelope = request->reply().message();
  const auto words = wire::message_words(envelope);
  const bool is_too_long = words > shared_.links.frames.max_message_words();
  const bool is_chunked = to.connection != nullptr && to.connection->needs_chunking(words);
  if (is_too_long || request->is_response_over_budget() || (!is_chunked && !may_copy(*request, words))) {
    const auto why =
        is_too_long ? too_long("the results take", words) : too_many_unread_responses(*request->budget());
    wire::reply_envelope instead;
    instead.answers(request->attempt());
    instead.set_load(request->reply().load());
    // If the response is merely lost, the caller may retry a call that is safe to repeat.
    const auto how = is_too_long ? wire::ending::executed : wire::ending::abandoned;
    instead.fail({.code = why.code, .how = how, .text = why.message});
    return send(instead.message(), to);
  }
  if (!is_chunked) return send(envelope, to);
  const auto attempt = request->attempt().value;
  to.connection->send_long(envelope, std::shared_ptr<const void>(std::move(request)), attempt);
}

error request_dispatcher::too_long(std::string_view what, std::size_t words) const {
  return {code::resource_exhausted,
          std::string(what) + " " + wire::describe_oversize(words, shared_.links.frames)};
}

void request_dispatcher::send(capnp::MessageBuilder& reply, const client_session& to) const {
  if (to.connection == nullptr) return others_.local_answer(wire::copy_to_frame(reply));
  to.connection->send(reply, net::connection::when_full::append);
}

// --- Streams -------------------------------------------------------------------------------------------

void request_dispatcher::forward(stream_part part) {
  if (part.opens) return open_stream(part);
  if (part.credit > 0) return give_credit(part);
  if (part.stalled) return defer_stream(part);
  auto* const to = part.of->notes.from;
  if (to == nullptr) return;
  const auto words = part.frames.size() / sizeof(capnp::word);
  if (words <= shared_.links.frames.max_message_words())
    return send_in_turn(part.of->attempt(), std::move(part.frames), *to);
  const auto why = too_long("an item takes", words);
  send_end(*part.of, executed(why), *to);
  cancel(*to, part.of->attempt());
}

void request_dispatcher::give_credit(const stream_part& part) const {
  auto* const to = part.of->notes.from;
  if (to == nullptr) return;
  const auto attempt = part.of->attempt();
  const auto found = to->streams.find(attempt.value);
  if (found == to->streams.end()) return;
  found->second.handler->params()->credited(part.credit);
  wire::control_frame_builder said(wire::credit{attempt, static_cast<std::uint32_t>(part.credit)});
  send(said, *to);
}

void request_dispatcher::open_stream(const stream_part& part) {
  auto& request = *part.of;
  ++streams_;
  ++request.notes.service->streams;
  record_completion(request);
  request.release_slot_early();
  const auto head = std::move(request.response_charge());
  auto* const to = request.notes.from;
  if (to == nullptr) {
    ++unread_;
    return part.opens->was_cut();
  }
  to->under_way.remove(request);
  // If the peer reuses an attempt id, the earlier stream ends: an untracked stream would outlive its link.
  unread_ += to->leave(request.attempt(), orphans_);
  to->streams.emplace(request.attempt().value, client_session::open_stream{&request, part.opens});
  const auto refused = refusal_of_stream(request, *to, head.bytes());
  request.notes.charge.set(request.notes.charge.bytes() + head.bytes());  // it stays until the stream ends
  if (refused) send_end(request, executed(*refused), *to);
  if (refused || request.cancelled()) return cancel(*to, request.attempt());
  send_head(part, *to);
  part.opens->was_credited(0);
}

void request_dispatcher::send_head(const stream_part& part, const client_session& to) const {
  auto& request = *part.of;
  if (!part.opens->answers_last()) {
    request.reply().open_stream(request.params_credit());
    return send_in_turn(request.attempt(), request.reply().message(), to);
  }
  wire::reply_envelope head;
  head.answers(request.attempt());
  head.set_load(request.reply().load());
  head.open_stream(request.params_credit());
  send(head.message(), to);
}

std::optional<error> request_dispatcher::refusal_of_stream(incoming_request& request,
                                                           const client_session& to,
                                                           std::size_t head_bytes) const {
  if (!to.features.has(wire::feature::streams))
    return error{code::unimplemented, "the release of its caller knows no streams"};
  if (streams_ > streams_max_)
    return error{code::resource_exhausted, "node " + shared_.name + " has " + std::to_string(streams_max_) +
                                               " streams open already (server.max_streams)"};
  const auto words = wire::message_words(request.reply().message());
  if (words > shared_.links.frames.max_message_words()) return too_long("the results take", words);
  if (request.is_response_over_budget() || !may_copy(request, words))
    return too_many_unread_responses(*request.budget());
  if (head_bytes > 0 && !request.budget()->admits(head_bytes))
    return error{code::resource_exhausted, admission::describe(request.budget()->rejection())};
  return std::nullopt;
}

void request_dispatcher::end_stream(std::unique_ptr<incoming_request> request) {
  --streams_;
  --request->notes.service->streams;
  auto* const to = request->notes.from;
  if (to == nullptr) {
    --unread_;
    return orphans_.remove(*request);
  }
  const auto ended = to->streams.extract(request->attempt().value);
  const auto why = request->stream_failure();
  if (why || ended.empty() || !ended.mapped().handler->answers_last()) return send_end(*request, why, *to);
  request->reply().set_load(load_of(*request->notes.service, *to, runtime::now()));
  send(std::move(request), *to);
}

void request_dispatcher::send_end(const incoming_request& request, const std::optional<wire::failure>& why,
                                  client_session& to) const {
  wire::reply_envelope last;
  last.answers(request.attempt());
  last.set_load(load_of(*request.notes.service, to, runtime::now()));
  if (why) last.fail(*why);
  send_in_turn(request.attempt(), last.message(), to);
}

void request_dispatcher::send_in_turn(attempt_id of, capnp::MessageBuilder& reply,
                                      const client_session& to) const {
  std::vector<std::byte> frame;
  wire::append_frame(frame, reply);
  send_in_turn(of, std::move(frame), to);
}

void request_dispatcher::send_in_turn(attempt_id of, std::vector<std::byte> frames,
                                      const client_session& to) const {
  if (to.connection != nullptr) return void(to.connection->send_in_turn(of.value, std::move(frames)));
  for (auto& frame : wire::frames_in(frames)) others_.local_answer(std::move(frame));
}

rpc::load_report request_dispatcher::load_of(hosted_service& service, client_session& asking,
                                             time_point now) const {
  return admission_.report(service.core, service.served(now), asking.in_flight_of(&service));
}

}  // namespace troupe::server
