#include "monitoring/grpc_probe.hpp"

#include <string>
#include <utility>

#include <troupe/combinators.hpp>

#include "base/escape.hpp"
#include "base/utf8.hpp"
#include "runtime/clock.hpp"

namespace troupe::monitoring {

namespace {

// A HealthCheckRequest for "/ready" and a HealthCheckResponse with SERVING, each with gRPC's length prefix.
constexpr std::string_view probe_request("\0\0\0\0\x08\x0a\x06/ready", 13);
constexpr std::string_view serving_response("\0\0\0\0\x02\x08\x01", 7);

constexpr duration probe_body_timeout = 5s;
// Even if every byte needs an escape, this fits into the 8 KiB of metadata that gRPC clients accept.
constexpr std::size_t max_probe_reason_bytes = 2048;

}  // namespace

task<bool> is_grpc_probe(http::client_request& request, std::string_view path) {
  const auto content_type = request.header("content-type");
  if (path != "/grpc.health.v1.Health/Check" || request.head().version != http::version::http_2 ||
      (content_type != "application/grpc" && content_type != "application/grpc+proto"))
    co_return false;
  auto& exchange = request.exchange();
  const auto deadline = runtime::now() + probe_body_timeout;
  while (!exchange.is_body_complete() && probe_request.starts_with(exchange.peek_body())) {
    const auto arrived =
        co_await with_timeout(deadline - runtime::now(), request.body_arrived.wait()).result();
    if (!arrived) break;
  }
  co_return exchange.peek_body() == probe_request;
}

task<> serve_grpc_probe(http::client_request& request, health_endpoints& health) {
  const std::string whole_node;
  const auto readiness = co_await health.check(health_endpoints::condition::ready, whole_node);
  http::header_list headers, trailers;
  headers.add("content-type", "application/grpc");
  request.start_stream(std::move(headers));
  const auto status = readiness ? code::ok : code::unavailable;
  request.outcome().error_code = status;
  trailers.add("grpc-status", std::to_string(static_cast<int>(status)));
  if (readiness)
    request.write(std::string(serving_response));
  else
    trailers.add("grpc-message",
                 percent_encode(to_printable_utf8(readiness.error().message, max_probe_reason_bytes)));
  request.finish(std::move(trailers));
}

}  // namespace troupe::monitoring
