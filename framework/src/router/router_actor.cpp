#include "router/router_actor.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include <troupe/base/hash.hpp>
#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "router/core/attempt_format.hpp"
#include "runtime/clock.hpp"
#include "wire/control_frames.hpp"

namespace troupe::router {

namespace {

std::string outcome_of(std::span<const router::attempt_record> history, std::size_t attempt,
                       rpc::idempotency declared) {
  const auto& it = history[attempt];
  const auto* next = attempt + 1 < history.size() ? &history[attempt + 1] : nullptr;
  auto text = router::outcome_text(it);
  if (it.outcome != retry::attempt_outcome::responded)
    text += " -> " + router::sequel_text(it, next, declared);
  return text;
}

duration age_of(const outgoing_call& call, time_point now) {
  return now - (call.chain_began != time_point{} ? call.chain_began : call.started);
}

}  // namespace

// --- The actor -------------------------------------------------------------------------------------

router_actor::router_actor(caf::actor_config& config, caf::execution_unit* where,
                           const runtime::node_context& shared, const router::options& options,
                           std::shared_ptr<channel_impl> port)
    : runtime::pinned_actor(config, where, "router"),
      shared_(shared),
      loop_(shared.engine.loop()),
      channel_(std::move(port)),
      error_log_(shared.log, "calls"),
      core_(options, shared.self.node(), shared.zone,
            mix(shared.self.node().value ^ shared.self.epoch().value), runtime::now()),
      connections_(shared, *this, *this),
      streams_(
          {.call = [this](call_ptr what, duration wait) { resume_stream(std::move(what), wait); },
           .credit =
               [this](wire::credit what, node_id at) {
                 wire::control_frame_builder credit(what);
                 send_control_frame(at, what.of, credit);
               },
           .send =
               [this](attempt_id to, std::vector<std::byte> frames, node_id at) {
                 if (at != shared_.self.node()) {
                   if (auto* const link = connections_.link_of(at, to))
                     (void)link->send_in_turn(to.value, std::move(frames));
                 } else if (local_requests_) {
                   for (auto& frame : wire::frames_in(frames)) (void)local_requests_->put(frame);
                 }
               },
           .withdraw =
               [this](attempt_id which, node_id at) {
                 if (auto* const link = connections_.link_of(at, which)) link->drop_stream(which.value);
                 perform(router::cancel_attempt{which, at});
               },
           .is_served_beside =
               [this](node_id than, std::string_view service) {
                 return core_.is_served_beside(than, service);
               },
           .is_served_by = [this](identity node,
                                  std::string_view service) { return core_.is_served_by(node, service); },
           .name_of =
               [this](attempt_id which, node_id at) {
                 return "call " + call_name(shared_.self, router::router_core::call_of(which)) + " from " +
                        connections_.label_of(at).name;
               }},
          options.stream_rebalance_window, mix(shared.self.epoch().value ^ shared.self.node().value)) {
  channel_->belongs_to(loop_.backend().thread_id());
  timer_ = std::make_unique<net::timer>(loop_, [this] { on_timer(); });
}

router_actor::~router_actor() = default;

void router_actor::begin() {
  timer_->start();
  channel_->open(waker());
}

void router_actor::turn() {
  channel_->take(taken_);
  const auto now = runtime::now();
  for (auto& item : taken_) {
    if (auto* call = std::get_if<call_ptr>(&item))
      begin_call(std::move(*call), now);
    else if (auto* answer = std::get_if<wire::frame>(&item))
      read_local(std::move(*answer), now);
    else if (auto* said = std::get_if<stream_word>(&item))
      streams_.hear(std::move(*said));
    else if (const auto* left = std::get_if<channel_impl::withdrawal>(&item))
      left->of->withdrawn = true, core_.cancel(left->of->id, now, actions_), run_actions();
    else
      later_.add(std::move(std::get<channel_impl::later>(item)));
  }
  taken_.clear();
  streams_.flush();
  arm();
  loop_.flush();
}

void router_actor::begin_call(call_ptr call, time_point now) {
  auto& spec = *call;
  if (spec.withdrawn) spec.fail(spec.failure(code::cancelled, "it was withdrawn before it was made"));
  if (spec.problem()) return complete_call(std::move(call));  // it was refused before it came here
  if (!spec.metadata.empty()) spec.envelope().set_metadata(spec.metadata);
  // No replica would read it: each would close the link, with everybody's calls on it.
  const auto words = wire::message_words(spec.envelope().message());
  if (words > shared_.links.frames.max_message_words()) {
    spec.fail(spec.failure(code::resource_exhausted,
                           "the parameters take " + wire::describe_oversize(words, shared_.links.frames)));
    return complete_call(std::move(call));
  }
  if (!spec.trace)
    spec.trace = {.high = mix(shared_.self.node().value ^ shared_.self.epoch().value), .low = mix(++traces_)};
  auto& envelope = spec.envelope();
  if (envelope.is_forwarded())
    envelope.set_level(rpc::assigned_level::draw(mix(shared_.self.epoch().value ^ mix(++traces_))));
  router::call_spec asked{
      .service = core_.intern(spec.service),
      .method = spec.numbers,
      .traits = spec.traits,
      .trace = spec.trace,
      .shedding_priority = rpc::shedding_level(envelope.level(), spec.trace, runtime::wall_seconds()),
      .deadline = spec.deadline,
      .affinity = spec.affinity,
      .pinned_node = spec.only,
      .method_name = spec.method,
      .bytes = words * sizeof(capnp::word),
      .resumption = streams_.resume_reason(spec),
      .chain_age = age_of(spec, now),
      .origin = envelope.origin_hash()};
  if (!spec.policy.empty()) core_.declare_policy(asked.service, spec.policy);
  const auto before = actions_.size();
  const auto id = core_.begin(asked, now, actions_);
  const auto slot = router::router_core::slot_of(id);
  if (slot >= calls_.size()) calls_.resize(slot + 1);
  call->id = id;
  // Slot 0 is shared by calls that the core turned away: each is finished before the next begins.
  calls_[slot] = std::move(call);
  if (actions_.size() > before) run_actions();
}

// --- What the core wants done ----------------------------------------------------------------------

void router_actor::run_actions() {
  if (running_actions_) return;
  running_actions_ = true;
  while (finished_ < actions_.size() || performed_ < actions_.size()) {
    // A call's history is readable only until the core is called again: finished ones go first.
    if (finished_ < actions_.size()) {
      auto& next = actions_[finished_++];
      if (auto* what = std::get_if<router::finish>(&next)) {
        auto ended = std::move(*what);
        perform(ended, core_.now());
      }
      continue;
    }
    const auto& next = actions_[performed_++];
    if (const auto* sent = std::get_if<router::send_attempt>(&next))
      perform(*sent, core_.now());
    else if (const auto* withdrawn = std::get_if<router::cancel_attempt>(&next))
      perform(*withdrawn);
    else if (const auto* dialled = std::get_if<router::dial>(&next))
      connections_.dial(dialled->to, core_.now());
    else if (const auto* let_go = std::get_if<router::disconnect>(&next)) {
      if (!streams_.is_any_from(let_go->to)) connections_.hang_up(let_go->to, "not needed now");
    } else if (const auto* probed = std::get_if<router::probe>(&next))
      perform(*probed);
  }
  actions_.clear();
  performed_ = finished_ = 0;
  running_actions_ = false;
}

void router_actor::perform(router::send_attempt what, time_point now) {
  const auto& held = calls_[router::router_core::slot_of(what.call)];
  // A link that broke while an earlier action was performed may have ended this call already.
  if (!held) return;
  auto& call = *held;
  if (what.to == shared_.self.node()) {
    stamp(call, what, shared_.features, now);
    auto frame = wire::copy_to_frame(call.envelope().message());
    if (!local_requests_ || !local_requests_->put(frame))
      core_.unsent(what.attempt, "this node is stopping", now, actions_);
    return;
  }
  const auto to = connections_.assign(what.to, what.attempt);
  if (!to) return core_.unsent(what.attempt, "no link", now, actions_);
  if (!to->features.has(wire::feature::impersonation) && call.envelope().is_forwarded())
    return core_.unsent(what.attempt, "its release cannot authorize a gateway's callers; upgrade it", now,
                        actions_);
  stamp(call, what, to->features, now);
  auto& message = call.envelope().message();
  switch (to->connection->needs_chunking(wire::message_words(message))
              ? to->connection->send_long(message, held, what.attempt.value)
              : to->connection->send(message, net::connection::when_full::refuse)) {
    case net::connection::sent::yes:
      return;
    case net::connection::sent::full:
      return core_.unsent(what.attempt, "its link is full", now, actions_);
    case net::connection::sent::closed:
      return core_.unsent(what.attempt, "the link has just closed", now, actions_);
  }
}

void router_actor::stamp(outgoing_call& call, const router::send_attempt& what, wire::feature_set spoken,
                         time_point now) const {
  call.trace.span = rpc::span_of(what.attempt, shared_.self);
  call.envelope().stamp({.attempt = what.attempt,
                         .call = what.call,
                         .number = what.number,
                         .criticality = call.traits.criticality_or_normal(),
                         .bounce_at = spoken.has(wire::feature::redirects) ? what.redirect_threshold : 0,
                         .remaining = what.remaining,
                         .stream_credit = call.items ? call.items->first_credit(streams_.count()) : 0,
                         .sent = static_cast<std::uint32_t>(to_micros(now.time_since_epoch())),
                         .age = age_of(call, now),
                         .comes_back = call.comes_back},
                        call.trace);
}

void router_actor::perform(router::cancel_attempt what) {
  // A long request of which a part is still here has not arrived, and never will.
  auto* const link = connections_.link_of(what.to, what.attempt);
  if (link != nullptr && link->withdraw(what.attempt.value)) return;
  wire::control_frame_builder cancel(wire::cancel{what.attempt});
  send_control_frame(what.to, what.attempt, cancel);
}

void router_actor::send_control_frame(node_id to, attempt_id attempt, capnp::MessageBuilder& what) {
  if (to == shared_.self.node()) {
    auto frame = wire::copy_to_frame(what);
    if (local_requests_) (void)local_requests_->put(frame);
  } else if (auto* const link = connections_.link_of(to, attempt)) {
    (void)link->send(what, net::connection::when_full::append);
  }
}

// Nobody waits for its answer: where it cannot be sent now, there will be another one.
void router_actor::perform(router::probe what) {
  if (const auto to = connections_.find(what.to))
    (void)to->connection->send(wire::control_frame_builder(wire::load_query{core_.name_of(what.service)}),
                               net::connection::when_full::refuse);
}

// --- Streams ---------------------------------------------------------------------------------------

void router_actor::resume_stream(call_ptr call, duration wait) {
  const auto now = runtime::now();
  const auto begin = [this, call = std::move(call)] {
    call->started = runtime::now();
    call->deadline = call->started + std::min<duration>(call->traits.timeout, wire::time_allowed_max);
    try {
      channel_->intercept(*call);
    } catch (const std::exception& problem) {
      call->fail(call->failure(code::internal,
                               std::string("an interceptor's before_call threw: ") + problem.what()));
    } catch (...) {
      call->fail(
          call->failure(code::internal, "an interceptor's before_call threw a non-standard exception"));
    }
    begin_call(call, call->started);
  };
  // Not while another call ends: what the core knows of that is still being told.
  if (wait == duration::zero() && !running_actions_) return begin();
  later_.add({now + wait, nullptr, begin});
}

// --- How calls end ---------------------------------------------------------------------------------

void router_actor::perform(router::finish& what, time_point now) {
  auto call = std::move(calls_[router::router_core::slot_of(what.call)]);
  if (what.winner) call->replica = answer_.from;
  // An answer wins also where it is the handler's error: to the core it is the application's own business.
  const bool declined = what.winner && answer_.problem;
  if (declined) {
    what.failure = *std::exchange(answer_.problem, std::nullopt);
    what.advice = answer_.advice;
  }
  if (what.winner && !declined) {
    if (answer_.opens != 0)
      streams_.open(call, what.winner, answer_.from, answer_.opens);
    else if (call->items)
      call->items->end();
    call->succeed(std::move(answer_.message), answer_.results);
  } else {
    auto problem = failure_of(*call, what, now);
    // Then the stream is the next call's.
    if (call->items && streams_.try_again(*call, problem.code, now)) call->items = nullptr;
    call->fail(std::move(problem));
  }
  complete_call(std::move(call));
}

call_error router_actor::failure_of(outgoing_call& call, router::finish& what, time_point now) {
  auto problem = call.failure(what.failure.code, std::move(what.failure.message));
  problem.elapsed = now - call.started;
  problem.timeout = call.deadline - call.started;
  problem.advice = what.advice;
  if (what.call) problem.call_id = call_name(shared_.self, what.call);
  const auto history = core_.history(call.id);
  problem.may_have_executed = call.has_stream_started() || router::may_have_executed(history);
  router::note_unknown_outcome(problem.message, history, call.traits.idempotency);
  for (std::size_t i = 0; i < history.size(); ++i) {
    const auto& attempt = history[i];
    if (!what.winner) call.replica = attempt.node;
    auto [name, address] = connections_.label_of(attempt.node);
    call_attempt shown;
    shown.node = std::move(name);
    shown.address = std::move(address);
    shown.score = attempt.score;
    shown.elapsed = (attempt.ended == attempt.started ? now : attempt.ended) - attempt.started;
    shown.outcome = outcome_of(history, i, call.traits.idempotency);
    problem.attempts.push_back(std::move(shown));
  }
  return problem;
}

void router_actor::complete_call(call_ptr call) {
  if (call->items) streams_.forget(*call);
  // What users have written must not end the node's router.
  try {
    if (after_) after_(*call);
  } catch (...) {
    error_log_("an interceptor's after_call threw, of " + call->failure(code::internal, "").target);
  }
  const auto service = call->service;
  const auto method = call->method;
  const auto names = call->names;
  const auto told = [&](const std::string& what) {
    error_log_("the continuation of a call to " + std::string(service) + "." + std::string(method) +
               " threw " + what);
  };
  try {
    outgoing_call::finish(std::move(call));
  } catch (const std::exception& problem) {
    told(std::string("an exception: ") + problem.what());
  } catch (...) {
    told("something that is no exception");
  }
}

// --- Membership ------------------------------------------------------------------------------------

void router_actor::serve_locally(std::shared_ptr<runtime::inbox<wire::frame>> requests) {
  post([this, requests = std::move(requests)] { local_requests_ = requests; });
}

void router_actor::report_life(std::function<void(std::vector<identity>)> heard) {
  post([this, heard = std::move(heard)] { connections_.report_life(heard); });
}

void router_actor::nodes_changed(std::vector<node_change> changes) {
  post([this, changes = std::move(changes)] {
    const auto now = runtime::now();
    for (const auto& what : changes)
      if (what.view.self.node == shared_.self.node())
        on_node_change(what.view, now);
      else
        connections_.learn(what, now);
  });
  ++times_changed_;
}

// --- Time and the end ------------------------------------------------------------------------------

void router_actor::on_timer() {
  const auto now = runtime::now();
  core_.tick(now, actions_);
  run_actions();
  if (now >= connections_.next_check()) {
    connections_.check(now);
    run_actions();
    for (const auto node : std::exchange(silent_, {})) streams_.avoid(node);
  }
  if (now >= streams_.next_check()) streams_.check(now);
  later_.run_due(now, error_log_);
  arm();
}

void router_actor::arm() {
  if (!timer_) return;
  timer_->ring_by(
      std::min({core_.next_deadline(), connections_.next_check(), streams_.next_check(), later_.next()}));
}

void router_actor::stop(std::function<void()> ended) {
  post([this, ended = std::move(ended)] {
    const auto now = runtime::now();
    turn();
    // Answers of the core to what happens from here on are of no use to anybody.
    running_actions_ = true;
    for (auto& call : calls_) {
      if (!call) continue;
      router::finish what{{}, {}, {code::cancelled, "this node is stopping"}};
      call->fail(failure_of(*call, what, now));
      complete_call(std::exchange(call, nullptr));
    }
    for (auto& left : channel_->close()) {
      auto* call = std::get_if<call_ptr>(&left);
      if (call == nullptr) continue;
      (*call)->fail(stopped_failure(**call));
      complete_call(std::move(*call));
    }
    streams_.end_all("this node is stopping");
    connections_.close_all("the node is stopping");
    timer_->stop();
    loop_.dispose(std::move(timer_));
    ended();
    quit(caf::exit_reason::user_shutdown);
  });
}

}  // namespace troupe::router
