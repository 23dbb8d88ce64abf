#include "virtual_actors/host.hpp"

#include <algorithm>
#include <utility>

#include <troupe/detail/wire/kj_errors.hpp>

#include "server/incoming_request.hpp"

namespace troupe::virtual_actors {

namespace {

task<> skip_handler() { co_return; }

}  // namespace

void activation_manager_handle::post(std::function<void(activation_manager&)> callback) const {
  const std::lock_guard lock(mutex_);
  if (run_queue_)
    run_queue_->post([manager = manager_, callback = std::move(callback)] { callback(*manager); });
}

actor_totals activation_manager_handle::counters() const {
  const std::lock_guard lock(mutex_);
  return counters_;
}

host::host(const interface_descriptor& descriptor, runtime_context actor_context,
           const std::shared_ptr<activation_manager_handle>& handle)
    : interface_(descriptor),
      mean_durations_(descriptor.methods.size()),
      manager_(std::move(actor_context), [handle](const actor_totals& counters) {
        const std::lock_guard lock(handle->mutex_);
        handle->counters_ = counters;
      }) {
  const std::lock_guard lock(handle->mutex_);
  handle->run_queue_ = runtime::run_queue::current();
  handle->manager_ = &manager_;
}

task<> host::on_start(context& ctx) {
  manager_.set_context_factory([&channel = internal::context_access::channel(ctx),
                                &owner = internal::context_access::host(ctx)](background_state& state) {
    return std::make_unique<context>(state, channel, owner);
  });
  co_return;
}

task<> host::dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                      capnp::AnyPointer::Reader, capnp::AnyPointer::Builder) {
  const auto* const method = interface_.find(interface_id, ordinal);
  return method != nullptr ? serve(ctx, *method) : unimplemented(ctx, "this method");
}

task<> host::serve(context& ctx, const method_descriptor& method) {
  auto& request = internal::context_access::request(ctx);
  const turn call{
      .key = method.key(request.params()),
      .shard = sharding::shard_of(method.affinity(request.params())),
      .work =
          [&ctx, &method](activation& actor) {
            // An interceptor may have given up on the request while it waited for the actor.
            if (internal::context_access::request(ctx).has_outcome()) return skip_handler();
            internal::context_access::set_activation(ctx, &actor);
            return actor.object()->dispatch(ctx, method.interface_id, method.ordinal,
                                            internal::context_access::request(ctx).params(),
                                            internal::context_access::request(ctx).results());
          },
      .is_awaited = [&ctx](time_point now) { return !ctx.cancelled() && now < ctx.deadline(); },
      .mean_duration = &mean_durations_[static_cast<std::size_t>(&method - interface_.methods.data())],
      .chain_started = request.chain().empty() ? never : request.chain_start()};
  if (call.key.text.size() > actor_key::max_bytes)
    co_return ctx.fail(code::invalid_argument, "the actor key has " + std::to_string(call.key.text.size()) +
                                                   " bytes, but the limit is " +
                                                   std::to_string(actor_key::max_bytes));
  // On exit, clear the pointer from `ctx` to the actor's in-memory instance. Interceptors still use `ctx`
  // afterwards, when that instance may have been destroyed.
  KJ_DEFER(internal::context_access::set_activation(ctx, nullptr));
  const auto outcome = co_await manager_.run_turn(call, request.execution_start());
  if (const auto* const redirect = std::get_if<redirection>(&outcome))
    request.redirect_to_owner(redirect->owner, redirect->reason);
  else if (const auto* const abandonment = std::get_if<abandoned>(&outcome))
    request.abandon(abandonment->reason);
}

}  // namespace troupe::virtual_actors
