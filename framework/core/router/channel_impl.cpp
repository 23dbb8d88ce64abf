#include "router/channel_impl.hpp"

#include <algorithm>
#include <utility>

#include "router/calls/router_core.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "runtime/output_gate.hpp"
#include "runtime/repeat_guard.hpp"

namespace troupe::router {

static_assert(runtime::max_event_loops <= call_slab::max_routers);

channel_impl::channel_impl(std::vector<const net::event_loop*> loops)
    : loops_(std::move(loops)), inboxes_(loops_.size()) {}

bool channel_impl::is_on_event_loop() const {
  const auto* const loop = net::event_loop::current();
  return loop != nullptr && loop->index() < loops_.size() && loops_[loop->index()] == loop;
}

std::size_t channel_impl::current_router() const {
  if (is_on_event_loop()) return net::event_loop::current()->index();
  const auto& queue = runtime::run_queue::current();
  return queue ? queue->loop_index() % loops_.size() : 0;  // The actor may belong to another node.
}

std::size_t channel_impl::router_of(outgoing_call& call) const {
  if (loops_.size() == 1) return 0;
  std::uint8_t unassigned = 0;
  call.router_number.compare_exchange_strong(unassigned, static_cast<std::uint8_t>(current_router() + 1));
  return call.router_number - 1u;
}

namespace {

void apply_guard(outgoing_call& call) {
  const auto guard = std::move(call.guard);
  const auto is_key = [](const auto& entry) {
    return entry.first == rpc::idempotency_key_metadata && !entry.second.empty();
  };
  if (call.failure() || call.spec.deadline <= call.started) return;  // it will not be sent
  // Only a virtual actor is known to honor the key.
  if (call.spec.policy == rpc::owner_policy && std::ranges::any_of(call.metadata, is_key)) return;
  auto gate = guard->admit(std::string(call.spec.service_name) + "." + std::string(call.spec.method_name));
  if (!gate) return call.fail(call.make_error(gate.error().code, gate.error().message));
  if (*gate) call.gate = *std::move(gate);
}

}  // namespace

void channel_impl::submit(call_ptr call) {
  call->started = runtime::now();
  // Users pass `duration::max()` to mean "no limit", which would overflow when added to a time point.
  const auto timeout = std::clamp<duration>(call->spec.traits.timeout, duration::zero(), 24h);
  call->spec.deadline = std::min(call->started + timeout, call->spec.deadline);
  if (call->guard) apply_guard(*call);
  if (call->gate) return hold(std::move(call));
  if (auto* const hooks = interception_of(*call); hooks != nullptr && hooks->intercept(call)) return;
  enqueue(std::move(call));
}

void channel_impl::hold(call_ptr call) {
  const auto gate = std::move(call->gate);
  const auto deadline = call->spec.deadline;
  const auto held = std::make_shared<call_ptr>(std::move(call));
  const auto release = [self = shared_from_this(), &awaited = *gate, held] {
    const auto released = std::exchange(*held, nullptr);
    if (!released) return;
    if (!awaited.is_open() && !released->failure())
      released->fail(released->make_error(
          awaited.is_pending() ? code::deadline_exceeded : code::unavailable,
          "the call was not sent, because the calling actor could not commit its state to the actor store"));
    self->submit(released);
  };
  gate->when_resolved(release);
  gate->queue->post([gate, deadline, release] {
    if (!gate->is_pending()) return;
    auto& timers = gate->queue->timers();
    const auto timer = timers.add(deadline - runtime::now(), release);
    gate->when_resolved([&timers, timer] { timers.cancel(timer); });
  });
}

void channel_impl::enqueue(call_ptr call) {
  auto& destination = inboxes_[router_of(*call)];
  item wrapped = std::move(call);
  if (destination.put(wrapped)) return;
  auto& rejected_call = std::get<call_ptr>(wrapped);
  rejected_call->fail(node_stopped_error(*rejected_call));
  // The event loop has stopped, so drop a completion callback that would have run there. Running it inline
  // could recurse forever, because the callback may start another call, which would fail here too.
  if (!rejected_call->completion_queue) rejected_call->on_done = nullptr;
  outgoing_call::finish(std::move(rejected_call));
}

void channel_impl::deliver(call_ptr call) {
  if (call->completion_queue || !call->on_done) return outgoing_call::finish(std::move(call));
  auto& destination = inboxes_[router_of(*call)];
  destination.post(delivery{std::move(call)});
}

void channel_impl::cancel(call_ptr call) {
  if (auto* const hooks = interception_of(*call)) hooks->on_cancelled(call);
  auto& destination = inboxes_[router_of(*call)];
  destination.post(cancellation{std::move(call)});
}

void channel_impl::post_stream_command(stream_command command) {
  auto& destination = inboxes_[router_core::router_of(router_core::call_of(command.attempt))];
  destination.post(std::move(command));
}

void channel_impl::post_local_response(wire::frame response) {
  inboxes_[current_router()].post(std::move(response));
}

call_error node_stopped_error(const outgoing_call& call) {
  return call.make_error(code::unavailable, "this node has stopped");
}

}  // namespace troupe::router
