#include "attached_service.hpp"

#include <utility>

#include <troupe/combinators.hpp>

#include "base/glob.hpp"
#include "core/request_metadata.hpp"
#include "server/incoming_request.hpp"

namespace troupe::attach {

namespace {

/// The server may fill a call's receive window at any time, and a small message may be on its way through.
constexpr std::size_t bytes_per_call = 2 * http::client_stream::initial_window_bytes;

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
  // A healthy server passes its first check at once, and should not be reported as not ready before that.
  for (const auto deadline = runtime::now() + 1s;;) {
    problem_ = server_.status.problem_of(std::string(interface().service));
    if (problem_.empty() || runtime::now() >= deadline) break;
    co_await server_.changed.wait();
  }
  ctx.set_ready(problem_.empty(), problem_);
  ctx.spawn([this](context& own) { return follow_status(own); });
}

task<> attached_service::follow_status(context& ctx) {
  for (time_point load_reported_at{};;) {
    if (auto problem = server_.status.problem_of(std::string(interface().service)); problem != problem_) {
      problem_ = std::move(problem);
      ctx.set_ready(problem_.empty(), problem_);
    }
    if (server_.ends_watches) ends_watches_.set();
    if (std::exchange(load_reported_at, server_.load_reported_at) != server_.load_reported_at)
      set_load_metrics(ctx, server_.load);
    co_await server_.changed.wait();
  }
}

task<> attached_service::wait_for_end_of_watch(context& ctx, std::string_view path) {
  co_await ends_watches_.wait();
  const auto name = path.substr(path.rfind('/') + 1);
  for (const auto& pattern : server_.config().watches)
    if (glob_matches(pattern, name)) co_return;
  if (awaited_methods_.insert(path).second)
    ctx.log().info("the shutdown waits for streams of {0}; if they never finish, pass --watches {0}", name);
  co_await std::suspend_always();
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
  auto metadata =
      metadata_for_server(ctx.all_metadata(), {ctx.call_id(), ctx.peer_identity(), ctx.user(), ctx.trace()});
  if (!metadata) co_return ctx.fail(metadata.error().code, metadata.error().message);

  const bool is_unary = !view.result_item_type && !view.param_item_type;
  runtime::permit memory(is_unary ? server_.unary_memory : server_.stream_memory);
  if (!memory.try_resize(bytes_per_call))
    co_return ctx.reject(
        code::resource_exhausted,
        "the gRPC server's sidecar has no memory for another call; add replicas, or raise max_memory_bytes");
  forwarded_call call(ctx, *method, *std::move(metadata), server_, *log_dropped_metadata_);
  if (is_unary) co_return co_await call.run();
  const auto first = co_await when_any(call.run(), wait_for_end_of_watch(ctx, method->path));
  if (first.index() == 1)
    request.response.fail(server::failure::abandoned("the replica is shutting down; open the stream again"));
}

}  // namespace troupe::attach
