#include "virtual_actors/host.hpp"

#include <algorithm>
#include <utility>

#include <troupe/detail/wire/kj_errors.hpp>

#include "server/incoming_request.hpp"

namespace troupe::virtual_actors {

void activation_manager_handle::post(std::function<void(activation_manager&)> what) const {
  const std::lock_guard lock(mutex_);
  if (turns_) turns_->post([to = manager_, what = std::move(what)] { what(*to); });
}

totals activation_manager_handle::counted() const {
  const std::lock_guard lock(mutex_);
  return counted_;
}

host::host(const interface_descriptor& of, runtime_context in,
           const std::shared_ptr<activation_manager_handle>& port)
    : interface_(of), usual_(of.methods.size()), manager_(std::move(in), [port](const totals& counted) {
        const std::lock_guard lock(port->mutex_);
        port->counted_ = counted;
      }) {
  const std::lock_guard lock(port->mutex_);
  port->turns_ = runtime::run_queue::current();
  port->manager_ = &manager_;
}

task<> host::dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                      capnp::AnyPointer::Reader, capnp::AnyPointer::Builder) {
  const auto* const method = interface_.find(interface_id, ordinal);
  return method != nullptr ? serve(ctx, *method) : unimplemented(ctx, "this method");
}

task<> host::serve(context& ctx, const method_descriptor& method) {
  auto& request = internal::context_access::request(ctx);
  const turn call{.key = method.key(request.params()),
                  .shard = sharding::shard_of(method.affinity(request.params())),
                  .work =
                      [&ctx, &method](activation& actor) {
                        internal::context_access::set_activation(ctx, &actor);
                        return actor.object()->dispatch(ctx, method.interface_id, method.ordinal,
                                                        internal::context_access::request(ctx).params(),
                                                        internal::context_access::request(ctx).results());
                      },
                  .is_wanted = [&ctx](time_point now) { return !ctx.cancelled() && now < ctx.deadline(); },
                  .usual = &usual_[static_cast<std::size_t>(&method - interface_.methods.data())],
                  .awaited_since = request.chain().empty() ? never : request.chain_began()};
  if (call.key.text.size() > actor_key::max_bytes)
    co_return ctx.fail(code::invalid_argument, "the key has " + std::to_string(call.key.text.size()) +
                                                   " bytes, and may have " +
                                                   std::to_string(actor_key::max_bytes));
  KJ_DEFER(internal::context_access::set_activation(
      ctx, nullptr));  // interceptors have it when the actor may be gone
  const auto outcome = co_await manager_.take(call, request.began());
  if (const auto* const elsewhere = std::get_if<redirection>(&outcome))
    request.redirect(elsewhere->owner, elsewhere->why);
  else if (const auto* const lost = std::get_if<abandoned>(&outcome))
    request.abandon(lost->why);
}

}  // namespace troupe::virtual_actors
