#include "router/channel_impl.hpp"

#include <algorithm>
#include <utility>

#include "runtime/clock.hpp"

namespace troupe::router {

namespace {

// Limits `delay` to 24 hours. Users pass `duration::max()` to mean "no limit", which would overflow when
// added to a time point.
duration clamp_delay(duration delay) { return std::clamp<duration>(delay, duration::zero(), 24h); }

}  // namespace

void channel_impl::submit(call_ptr call) {
  call->started = runtime::now();
  call->deadline = std::min(call->started + clamp_delay(call->traits.timeout), call->parent_deadline);
  if (interception_ && interception_->intercept(call)) return;
  enqueue(std::move(call));
}

void channel_impl::enqueue(call_ptr call) {
  item wrapped = std::move(call);
  if (inbox_.put(wrapped)) return;
  auto& rejected_call = std::get<call_ptr>(wrapped);
  rejected_call->fail(node_stopped_error(*rejected_call));
  // The event loop has stopped, so drop a completion callback that would have run there. Running it inline
  // could recurse forever, because the callback may start another call, which would fail here too.
  if (!rejected_call->completion_queue) rejected_call->on_done = nullptr;
  outgoing_call::finish(std::move(rejected_call));
}

void channel_impl::deliver(call_ptr call) {
  if (call->completion_queue || !call->on_done) return outgoing_call::finish(std::move(call));
  inbox_.post(delivery{std::move(call)});
}

void channel_impl::cancel(call_ptr call) {
  if (interception_) interception_->on_cancelled(call);
  inbox_.post(cancellation{std::move(call)});
}

void channel_impl::run_after(duration delay, std::shared_ptr<runtime::run_queue> queue,
                             std::function<void()> callback) {
  inbox_.post(
      delayed_callback{runtime::now() + clamp_delay(delay), std::move(queue), std::move(callback), true});
}

void channel_impl::post_local_response(wire::frame response) { inbox_.post(std::move(response)); }

call_error node_stopped_error(const outgoing_call& call) {
  return call.make_error(code::unavailable, "this node has stopped");
}

}  // namespace troupe::router
