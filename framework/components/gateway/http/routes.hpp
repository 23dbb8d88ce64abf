// Routes the requests of the port `gateway.listen`.
//
// Health checks and the dashboard's static files are served without authentication. Every other request is
// authenticated first, in the same way for all protocols. It then goes to a service's method, also
// through that method's own route, to /openapi.json or gRPC server reflection, or to /metrics and the admin
// API.
#pragma once

#include <string_view>

#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>

#include "gateway/http/admin_api.hpp"
#include "gateway/http/http_authenticator.hpp"
#include "gateway/schema_cache.hpp"
#include "http/port/request_server.hpp"
#include "monitoring/health_endpoints.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Must be used on one `executor`.
class call_routes {
 public:
  /// `dashboard` is null if the dashboard is disabled. The arguments must outlive this object.
  call_routes(const http::port_state& port, http::request_server& server, schema_cache& schemas,
              http_authenticator& authenticator, dashboard_backend* dashboard, const async_event& draining);

  /// Responds to `request`, which must outlive the task.
  task<> serve(http::client_request& request);

 private:
  task<> route(http::client_request& request, call_protocol& protocol, std::string_view path);
  /// Sets the labels under which the request, and later ones for `path`, are counted.
  void label(http::client_request& request, std::string_view path, std::string_view service,
             std::string_view method);
  /// Returns the name of the gateway's own endpoint at `path`, or else an empty string.
  std::string_view endpoint_at(std::string_view path) const;
  /// Throws if the Host header is not allowed. This prevents DNS rebinding attacks.
  void check_host(const http::client_request& request) const;
  bool is_allowed_origin(std::string_view origin) const;
  /// Returns true if the gateway or its services may authenticate a request by its cookies.
  bool uses_cookies() const;
  /// Throws if a page of another site sent the request with the user's credentials.
  void check_origin(const http::client_request& request, const call_protocol& protocol) const;
  /// `route_path` is empty unless the request may be for a method's own route.
  task<> send_preflight(http::client_request& request, std::string_view route_path);

  /// Returns false if `path` cannot be a method's own route.
  bool may_be_route(http::client_request& request, std::string_view path) const;
  /// Serves a request to a method's own route as one to /SERVICE/METHOD, so that the same rules apply to
  /// both.
  task<> serve_routed(http::client_request& request, call_protocol& protocol, std::string_view path);
  task<> serve_protected(http::client_request& request, call_protocol& protocol, std::string_view path);
  /// Serves the call if its method is marked as anonymous. Any other request gets `denial`, so that a client
  /// without valid credentials cannot learn which methods exist.
  task<> serve_unauthenticated(http::client_request& request, call_protocol& protocol, std::string_view path,
                               const error& denial);
  task<> serve_authenticated(http::client_request& request, call_protocol& protocol, std::string_view path,
                             const http_caller& caller);
  task<> serve_openapi(http::client_request& request);
  task<> serve_reflection(http::client_request& request, call_protocol& protocol);
  /// `service` is the schema if it has been looked up already, or else null.
  task<> serve_call(http::client_request& request, call_protocol& protocol, std::string_view path,
                    const http_caller& caller, service_ptr service);
  /// Throws if the method is hidden or does not exist.
  const reflection::method_view& find_method(const exposed_service& service, std::string_view name,
                                             bool is_grpc_name);

  /// Never returns for a unary call that was admitted while its credentials were valid.
  task<> wait_until_expired(const http::client_request& request, const http_caller& caller);
  task<> wait_until_revoked(const http_caller& caller);
  /// Returns how long to wait before ending a request for its credentials. Thousands of streams may share a
  /// signing key, and ending them all at once would stall the event loop.
  duration pace_ending();

  const http::port_state& port_;
  http::request_server& server_;
  const options& config_;
  const reflection::dynamic_client cluster_client_;
  schema_cache& schemas_;
  http_authenticator& authenticator_;
  const async_event& draining_;
  dashboard_backend* const dashboard_;
  monitoring::health_endpoints health_;
  admin_api admin_;
  time_point last_ending_at_{};
};

}  // namespace troupe::gateway
