#include "router/channel_impl.hpp"

#include <algorithm>
#include <utility>

#include "runtime/clock.hpp"

namespace troupe::router {

namespace {

// "No limit" as people write it, duration::max(), must not overflow when it is added to a time.
duration bounded(duration wait) { return std::clamp<duration>(wait, duration::zero(), 24h); }

}  // namespace

void channel_impl::submit(call_ptr call) {
  call->started = runtime::now();
  call->deadline = std::min(call->started + bounded(call->traits.timeout), call->not_after);
  intercept(*call);
  item wrapped = std::move(call);
  if (inbox_.put(wrapped)) return;
  auto& refused = std::get<call_ptr>(wrapped);
  refused->fail(stopped_failure(*refused));
  // There is no event loop any more to run a continuation on; and run here, one that makes the next call
  // whatever became of the last would never come back.
  if (!refused->home) refused->done = nullptr;
  outgoing_call::finish(std::move(refused));
}

void channel_impl::intercept(outgoing_call& call) const {
  if (!before_) return;
  if (const auto allowed = before_(call); !allowed)
    call.fail(call.failure(allowed.error().code, allowed.error().message));
}

void channel_impl::after(duration wait, std::shared_ptr<runtime::run_queue> home,
                         std::function<void()> what) {
  inbox_.post(later{runtime::now() + bounded(wait), std::move(home), std::move(what), true});
}

void channel_impl::local_answer(wire::frame answer) { inbox_.post(std::move(answer)); }

call_error stopped_failure(const outgoing_call& call) {
  return call.failure(code::unavailable, "this node has stopped");
}

}  // namespace troupe::router
