#include "gateway/http/health_endpoints.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/combinators.hpp>
#include <troupe/timer.hpp>

#include "gateway/awaitables.hpp"
#include "gateway/protobuf/grpc_messages.hpp"

namespace troupe::gateway {

namespace {

constexpr const char* metrics_content_type = "text/plain; version=0.0.4; charset=utf-8";
constexpr duration health_watch_interval = 1s;
constexpr duration stuck_poll_interval = 10ms;
constexpr std::size_t max_health_request_bytes = 1024;

error event_loop_stuck() {
  return {code::unavailable, "this node's event loop is stuck; look for a handler that blocks it"};
}

protobuf::serving_status to_serving_status(const result<void>& health) {
  using protobuf::serving_status;
  if (health) return serving_status::serving;
  return health.error().code == code::not_found ? serving_status::service_unknown
                                                : serving_status::not_serving;
}

}  // namespace

bool health_endpoints::is_health_check(std::string_view path) {
  return path == "/live" || path == "/ready" || path.starts_with("/live/") || path.starts_with("/ready/") ||
         path.starts_with("/grpc.health.v1.Health/");
}

task<> health_endpoints::serve_health_check(client_request& request, call_protocol& protocol,
                                            std::string_view path) {
  if (!request.admit(slot::other)) co_return request.refuse();
  if (path == "/live") co_return request.send({200, R"({"status":"live"})"});
  const auto separator = path.find('/', 1);
  const std::string last_part(separator == std::string_view::npos ? "" : path.substr(separator + 1));
  if (path.starts_with("/grpc.")) co_return co_await serve_grpc(request, protocol, last_part);
  if (path.ends_with('/'))
    co_return send_unavailable(request, {code::unavailable, "the path names no service"});
  const auto health =
      co_await check(path.starts_with("/live") ? condition::live : condition::ready, last_part);
  if (!health) co_return send_unavailable(request, health.error());
  request.send({200, R"({"status":"ready"})"});
}

task<> health_endpoints::serve_grpc(client_request& request, call_protocol& protocol,
                                    std::string_view method) {
  const auto format = protocol.protobuf_encoding();
  if (!format || (method != "Check" && (method != "Watch" || !protocol.supports_streams())))
    throw request_failure(error{
        code::unimplemented, "the health service has the unary method Check and the streaming method Watch"});
  protocol.body().limit_message_size(max_health_request_bytes);
  const auto message = co_await protocol.read_request();
  const auto service = value_or_fail(protobuf::decode_health_request(*message, *format));
  if (method == "Watch") succeed_or_fail(request.admit(slot::watch));
  std::optional<protobuf::serving_status> reported;
  while (true) {
    const bool was_draining = draining_.is_set();
    const auto health = co_await check(condition::ready, service);
    const auto status = to_serving_status(health);
    auto answer = protocol.framing().apply(protobuf::encode_health_response(status, *format));
    if (method == "Check") {
      if (status == protobuf::serving_status::service_unknown) throw request_failure(health.error());
      co_return protocol.respond(std::move(answer));
    }
    if (!reported) protocol.start_stream();
    if (std::exchange(reported, status) != status) protocol.write(std::move(answer));
    if (was_draining) throw request_failure(error{code::unavailable, "this gateway is shutting down"});
    auto pause = with_timeout(health_watch_interval, draining_.wait());
    (void)co_await std::move(pause);
  }
}

task<> health_endpoints::serve_metrics(client_request& request) {
  if (!request.admit(slot::other)) co_return request.refuse();
  const auto snapshot = await_callback<text_writer>(node_.collect_metrics);
  auto limited = with_timeout(stuck_timeout(), snapshot);
  const auto writer = co_await std::move(limited);
  if (!writer) co_return send_unavailable(request, event_loop_stuck());
  auto formatting = request.run_on_pool(*writer);
  auto text = co_await std::move(formatting);
  auto sending = request.compress_and_send({200, std::move(text), metrics_content_type});
  co_await std::move(sending);
}

// The event loop gets at least 100 ms, even if it already looks stuck. It may only look that way because the
// whole process was paused.
duration health_endpoints::stuck_timeout() const {
  return std::max<duration>(node_.time_until_stuck(), 100ms);
}

void health_endpoints::send_unavailable(client_request& request, const error& reason) const {
  request.send(error_reply(error{
      code::unavailable, detail_ == error_detail_level::full ? reason.message : "the health check failed"}));
}

task<result<void>> health_endpoints::check(condition wanted, const std::string& service) {
  if (wanted == condition::ready && draining_.is_set())
    co_return error{code::unavailable, "node " + node_.name + " is draining"};
  auto limited = with_timeout(stuck_timeout(), query_node(wanted, service));
  auto outcome = co_await std::move(limited);
  if (!outcome) co_return event_loop_stuck();
  co_return *std::move(outcome);
}

task<result<void>> health_endpoints::query_node(condition wanted, const std::string& service) {
  // The first loop answers the queries below even if another loop is stuck. In that case, `check` times out
  // here.
  while (node_.time_until_stuck() < duration::zero()) co_await sleep(stuck_poll_interval);
  if (service.empty()) {
    if (authenticator_ != nullptr)
      if (auto has_keys = authenticator_->check_ready(); !has_keys) co_return has_keys;
    const auto readiness = await_callback<result<void>>(node_.check_ready);
    co_return co_await readiness;
  }
  const auto live_services = co_await list_live_services(node_);
  bool is_live = std::ranges::binary_search(live_services, service);
  if (is_live && exposed_ != nullptr) {
    auto lookup = exposed_->is_exposed(service);
    is_live = co_await std::move(lookup);
  }
  if (!is_live) co_return error{code::not_found, "no live node serves '" + service + "'"};
  if (wanted == condition::live) co_return result<void>();
  const auto readiness =
      await_callback<result<void>>([&](auto on_done) { node_.check_service_ready(service, on_done); });
  co_return co_await readiness;
}

}  // namespace troupe::gateway
