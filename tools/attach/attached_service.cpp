#include "attached_service.hpp"

#include <utility>
#include <variant>

#include <troupe/combinators.hpp>

#include "core/request_metadata.hpp"
#include "server/incoming_request.hpp"

namespace troupe::attach {

namespace {

void set_load_metrics(const context& ctx, const load_metrics& load) {
  try {
    for (const auto& [name, value] : load) ctx.load_metric(name).set(value);
  } catch (const application_error&) {
    // Earlier reports have used up the service's metrics. The standard ones come first, so they were set.
  }
}

}  // namespace

task<> attached_service::on_start(context& ctx) {
  log_dropped_metadata_.emplace(ctx.log().clone(ctx.log().name()), std::string(interface().service),
                                spdlog::level::warn);
  ctx.spawn([this](context& own) { return follow_status(own); });
  co_await is_checked_.wait();
}

task<> attached_service::follow_status(context& ctx) {
  for (time_point load_reported_at{};;) {
    const oneshot<std::monostate> changed;
    const auto status = status_.watch([changed] { changed.set({}); });
    problem_ = status.problem_of(std::string(interface().service));
    ctx.set_ready(problem_.empty(), problem_);
    if (status.liveness != liveness::unknown) is_checked_.set();
    status.liveness >= liveness::unresponsive ? is_unresponsive_.set() : is_unresponsive_.reset();
    status.liveness == liveness::lost ? is_lost_.set() : is_lost_.reset();
    if (std::exchange(load_reported_at, status.load_reported_at) != status.load_reported_at)
      set_load_metrics(ctx, status.load);
    (void)co_await changed;
  }
}

task<> attached_service::dispatch(context& ctx, std::uint64_t /*interface_id*/, std::uint16_t ordinal,
                                  capnp::AnyPointer::Reader /*params*/,
                                  capnp::AnyPointer::Builder /*results*/) {
  auto& request = detail::context_access::request(ctx);
  const auto* const method = schema_.load()->find(ordinal);
  if (method == nullptr)
    co_return ctx.reject(code::unimplemented, "the gRPC server no longer has this method");
  const auto& view = method->mapping->method();
  // The request may have waited in the queue since the schema was replaced.
  if (!problem_.empty()) co_return ctx.reject(code::unavailable, problem_);
  if (request.head.method->layout != view.info.layout)
    co_return ctx.reject(code::unavailable, "the gRPC server's schema has just changed");
  const auto metadata =
      metadata_for_server(ctx.all_metadata(), {ctx.call_id(), ctx.peer_identity(), ctx.user(), ctx.trace()});
  if (!metadata) co_return ctx.fail(metadata.error().code, metadata.error().message);

  forwarded_call call(ctx, *method, *metadata, channel_, status_, *log_dropped_metadata_);
  // A call that cannot be retried loses nothing by waiting, so it gives a paused server more time.
  const auto& give_up = view.info.traits.idempotency == rpc::idempotency::none ? is_lost_ : is_unresponsive_;
  const auto first = co_await when_any(call.run(), give_up.wait());
  if (first.index() == 1)
    request.response.fail(server::failure::abandoned("the gRPC server has stopped responding"));
}

}  // namespace troupe::attach
