#include <algorithm>
#include <utility>

#include <troupe/virtual_actors/host.hpp>
#include <troupe/wire/catching_kj.hpp>

namespace troupe::virtual_actors {

void keeper_port::post(std::function<void(keeper&)> what) const {
  const std::lock_guard lock(mutex_);
  if (turns_) turns_->post([to = keeper_, what = std::move(what)] { what(*to); });
}

totals keeper_port::counted() const {
  const std::lock_guard lock(mutex_);
  return counted_;
}

host::host(const interface_descriptor& of, setting in, const std::shared_ptr<keeper_port>& port)
    : interface_(of), usual_(of.methods.size()), keeper_(std::move(in), [port](const totals& counted) {
        const std::lock_guard lock(port->mutex_);
        port->counted_ = counted;
      }) {
  const std::lock_guard lock(port->mutex_);
  port->turns_ = actor::turn_queue::current();
  port->keeper_ = &keeper_;
}

task<> host::dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                      capnp::AnyPointer::Reader, capnp::AnyPointer::Builder) {
  const auto* const method = interface_.find(interface_id, ordinal);
  return method != nullptr ? serve(ctx, *method) : unimplemented(ctx, "this method");
}

void host::foresee_requests(std::span<serving::incoming_request* const> coming) noexcept {
  constexpr std::size_t foreseen_max = 256;  // more would push the first ones out of the cache
  if (keeper_.table().fits_cache()) return;
  foreseen_.clear();
  // Who cannot be read is told so in its turn.
  (void)wire::catching_kj("a key", [&] {
    for (auto* const each : coming.first(std::min(coming.size(), foreseen_max)))
      if (const auto* const method = interface_.find(each->method().interface_id, each->method().ordinal))
        foreseen_.emplace_back(ownership::shard_of(method->affinity(each->params())),
                               method->key(each->params()).text);
  });
  keeper_.table().prefetch(foreseen_);
}

task<> host::serve(context& ctx, const method_descriptor& method) {
  auto& request = ctx.request();
  const turn call{.key = method.key(request.params()),
                  .shard = ownership::shard_of(method.affinity(request.params())),
                  .work =
                      [&ctx, &method](activation& actor) {
                        ctx.belongs_to(&actor);
                        return actor.object()->dispatch(ctx, method.interface_id, method.ordinal,
                                                        ctx.request().params(), ctx.request().results());
                      },
                  .is_wanted = [&ctx](time_point now) { return !ctx.cancelled() && now < ctx.deadline(); },
                  .usual = &usual_[static_cast<std::size_t>(&method - interface_.methods.data())],
                  .awaited_since = request.chain().empty() ? never : request.chain_began()};
  if (call.key.text.size() > actor_key::bytes_max)
    co_return ctx.fail(code::invalid_argument, "the key has " + std::to_string(call.key.text.size()) +
                                                   " bytes, and may have " +
                                                   std::to_string(actor_key::bytes_max));
  KJ_DEFER(ctx.belongs_to(nullptr));  // interceptors have it when the actor may be gone
  const auto outcome = co_await keeper_.take(call, request.began());
  if (const auto* const elsewhere = std::get_if<redirection>(&outcome))
    request.redirect(elsewhere->owner, elsewhere->why);
  else if (const auto* const lost = std::get_if<abandoned>(&outcome))
    request.abandon(lost->why);
}

}  // namespace troupe::virtual_actors
