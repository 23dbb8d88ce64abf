#include "gateway/http/health_endpoints.hpp"

#include <algorithm>
#include <string>

#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

namespace {

constexpr const char* metrics_content_type = "text/plain; version=0.0.4; charset=utf-8";

reply health_reply(const result<void>& status) {
  return status ? reply{200, R"({"status":"ready"})"} : error_reply(503, status.error());
}

}  // namespace

kj::Maybe<kj::Promise<void>> health_endpoints::try_handle(std::string_view path, const responder& output) {
  if (path == "/live") return output.send({200, R"({"status":"live"})"});
  if (shutdown_.is_triggered() && (path == "/ready" || path.starts_with("/ready/")))
    return send(health_reply(error{code::unavailable, "node " + node_.name + " is draining"}), output);
  auto query = query_node(path);
  KJ_IF_MAYBE (pending, query) {
    // Give the node's event loop at least 100 ms to respond, even if it already looks stuck. It may only look
    // that way because the whole process was paused.
    const auto timeout = std::max<duration>(node_.time_until_stuck(), 100ms);
    auto stuck_reply = timer_.afterDelay(to_micros(timeout) * kj::MICROSECONDS).then([] {
      return health_reply(
          error{code::unavailable, "this node's event loop is stuck; look for a handler that blocks it"});
    });
    return pending->exclusiveJoin(kj::mv(stuck_reply)).then([this, output](const reply& response) {
      return send(response, output);
    });
  }
  return nullptr;
}

kj::Promise<void> health_endpoints::send(const reply& response, const responder& output) const {
  if (response.status == 200 || detail_ == error_detail::full) return output.send(response);
  return output.send(health_reply(error{code::unavailable, "the health check failed"}));
}

kj::Maybe<kj::Promise<reply>> health_endpoints::query_node(std::string_view path) {
  constexpr std::string_view ready_prefix = "/ready/", live_prefix = "/live/";
  if (path == "/ready") return check_ready();
  if (path.starts_with(ready_prefix))
    return check_service_ready(std::string(path.substr(ready_prefix.size())));
  if (path.starts_with(live_prefix)) return check_service_live(std::string(path.substr(live_prefix.size())));
  if (path == "/metrics") return collect_metrics();
  return nullptr;
}

kj::Promise<reply> health_endpoints::check_ready() {
  if (const auto status = authenticator_.check_ready(); !status) return health_reply(status);
  return from_callback<result<void>>([this](auto on_done) { node_.check_ready(std::move(on_done)); })
      .then([](const std::shared_ptr<result<void>>& status) { return health_reply(*status); });
}

kj::Promise<reply> health_endpoints::check_service_ready(const std::string& service) {
  return check_service_live(service).then([this, service](reply liveness) -> kj::Promise<reply> {
    if (liveness.status != 200) return liveness;
    return from_callback<result<void>>(
               [&](auto on_done) { node_.check_service_ready(service, std::move(on_done)); })
        .then([](const std::shared_ptr<result<void>>& status) { return health_reply(*status); });
  });
}

kj::Promise<reply> health_endpoints::check_service_live(const std::string& service) {
  auto lookup =
      routes_ == route_set::monitoring ? schemas_.is_live(service) : schemas_.is_live_and_exposed(service);
  return lookup.then([service](bool is_live) {
    if (is_live) return health_reply({});
    return health_reply(error{code::unavailable, "no live node serves '" + service + "'"});
  });
}

kj::Promise<reply> health_endpoints::collect_metrics() {
  return from_callback<text_writer>([this](auto on_done) { node_.collect_metrics(std::move(on_done)); })
      .then([](const std::shared_ptr<text_writer>& writer) {
        return reply{200, (*writer)(), metrics_content_type};
      });
}

}  // namespace troupe::gateway
