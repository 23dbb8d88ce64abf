// Routes the HTTP requests of one port.
//
// Health checks (health_endpoints.hpp) and the dashboard's static files are served without authentication,
// and so are metrics on a monitoring port. The service authenticates the client before it dispatches a
// request to a service method (request.hpp), to /openapi.json, or to the admin API that the dashboard uses
// (admin_api.hpp).
//
// A monitoring port serves only the health and metrics endpoints, and does not authenticate.
#pragma once

#include <optional>

#include <kj/async.h>
#include <kj/compat/http.h>

#include "gateway/http/admin_api.hpp"
#include "gateway/http/health_endpoints.hpp"
#include "gateway/http/http_call.hpp"
#include "gateway/http/request.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/interface/route_set.hpp"

namespace troupe::gateway {

class http_service final : public kj::HttpServerErrorHandler, public kj::HttpServerCallbacks {
 public:
  using Response = kj::HttpService::Response;

  http_service(route_set routes, http_call::dependencies deps, health_endpoints& health, admin_api& admin,
               const kj::HttpHeaderTable& table, const header_names& names)
      : routes_(routes), deps_(deps), health_(health), admin_(admin), table_(table), names_(names) {}

  const header_names& names() const { return names_; }
  /// Handles one request, like `kj::HttpService::request`. `certificate_principal` is the principal in the
  /// client's certificate, or empty if there is none.
  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, const client_connection& client,
                            std::string_view certificate_principal, Response& response);

  kj::Promise<void> handleClientProtocolError(kj::HttpHeaders::ProtocolError protocol_error,
                                              Response& response) override;
  kj::Promise<void> handleApplicationError(kj::Exception exception, kj::Maybe<Response&> response) override;
  /// Returns true during graceful shutdown, which makes KJ add "Connection: close" to responses.
  bool shouldClose() override { return deps_.shutdown.is_triggered(); }

 private:
  responder make_responder(Response& response, const kj::HttpHeaders& headers,
                           const client_connection& client) const;
  /// Returns an error response if the Host header is not allowed. This prevents DNS rebinding attacks.
  std::optional<reply> check_host(const kj::HttpHeaders& headers) const;
  bool is_allowed_origin(std::string_view origin) const;
  /// Returns an error response if a page of another site sent the request with the user's credentials.
  std::optional<reply> check_origin(const kj::HttpHeaders& headers, const credentials& presented) const;
  kj::Promise<void> serve_authenticated(kj::HttpMethod verb, kj::StringPtr url,
                                        const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                        http_caller caller, responder output,
                                        const client_connection& client);

  const route_set routes_;
  http_call::dependencies deps_;
  health_endpoints& health_;
  admin_api& admin_;
  const kj::HttpHeaderTable& table_;
  const header_names& names_;
};

}  // namespace troupe::gateway
