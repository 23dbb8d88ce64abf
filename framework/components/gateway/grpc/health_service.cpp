#include "gateway/grpc/health_service.hpp"

#include <optional>
#include <utility>

#include <troupe/combinators.hpp>

#include "gateway/protobuf/grpc_messages.hpp"
#include "monitoring/monitoring_port.hpp"

namespace troupe::gateway {

namespace {

constexpr duration health_watch_interval = 1s;
constexpr std::size_t max_health_request_bytes = 1024;

protobuf::serving_status to_serving_status(const result<void>& health) {
  using protobuf::serving_status;
  if (health) return serving_status::serving;
  return health.error().code == code::not_found ? serving_status::service_unknown
                                                : serving_status::not_serving;
}

}  // namespace

task<> serve_health_service(http::client_request& request, call_protocol& protocol, std::string_view path,
                            monitoring::health_endpoints& health) {
  const auto method = path.substr(monitoring::grpc_health_prefix.size());
  const auto format = protocol.protobuf_encoding();
  if (!format || (method != "Check" && (method != "Watch" || !protocol.supports_streams())))
    throw request_failure(error{
        code::unimplemented, "the health service has the unary method Check and the streaming method Watch"});
  protocol.body().limit_message_size(max_health_request_bytes);
  const auto message = co_await protocol.read_request();
  const auto service = value_or_fail(protobuf::decode_health_request(*message, *format));
  if (method == "Watch") succeed_or_fail(request.admit(http::request_kind::stream));
  std::optional<protobuf::serving_status> reported;
  while (true) {
    const bool was_draining = health.draining().is_set();
    const auto readiness = co_await health.check(monitoring::health_endpoints::condition::ready, service);
    const auto status = to_serving_status(readiness);
    auto answer = protocol.framing().apply(protobuf::encode_health_response(status, *format));
    if (method == "Check") {
      if (status == protobuf::serving_status::service_unknown) throw request_failure(readiness.error());
      co_return protocol.respond(std::move(answer));
    }
    if (!reported) protocol.start_stream();
    if (std::exchange(reported, status) != status) protocol.write(std::move(answer));
    if (was_draining) {
      request.blame(http::end_reason::draining);
      throw request_failure(error{code::unavailable, "this gateway is shutting down"});
    }
    (void)co_await with_timeout(health_watch_interval, health.draining().wait()).result();
  }
}

}  // namespace troupe::gateway

troupe::task<> troupe::monitoring::serve_grpc_health(http::client_request& request,
                                                     const http::port_state& port, health_endpoints& health) {
  return gateway::serve_in_protocol(request, port,
                                    [&](gateway::call_protocol& protocol, std::string_view path) {
                                      return gateway::serve_health_service(request, protocol, path, health);
                                    });
}
