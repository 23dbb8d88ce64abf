// What is answered at one port: calls (request.hpp), the page (dashboard_assets.hpp) with what it shows
// (admin_api.hpp), and monitors (health_endpoints.hpp); or these alone.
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

  http_service(route_set what, http_call::surroundings in, health_endpoints& monitors, admin_api& nodes,
               const kj::HttpHeaderTable& table, const header_names& names)
      : what_(what), in_(in), monitors_(monitors), nodes_(nodes), table_(table), names_(names) {}

  const header_names& names() const { return names_; }
  /// As of a kj::HttpService. `certified`: as protocol::serve has it.
  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, const client_connection& client,
                            std::string_view certified, Response& to);

  kj::Promise<void> handleClientProtocolError(kj::HttpHeaders::ProtocolError what, Response& to) override;
  kj::Promise<void> handleApplicationError(kj::Exception what, kj::Maybe<Response&> to) override;
  /// During a drain, responses ask the client to close its connection.
  bool shouldClose() override { return in_.closing.has_come(); }

 private:
  responder answering(Response& to, const kj::HttpHeaders& headers, const client_connection& client) const;
  /// Why the request is not looked at, if so.
  std::optional<reply> refusal_of(const kj::HttpHeaders& headers) const;
  bool allows(std::string_view origin) const;
  result<std::string> authenticate(const kj::HttpHeaders& headers, const credentials& presented);
  kj::Promise<void> serve_authenticated(kj::HttpMethod verb, kj::StringPtr url,
                                        const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                        const std::string& principal, responder answer,
                                        const client_connection& client);

  const route_set what_;
  http_call::surroundings in_;
  health_endpoints& monitors_;
  admin_api& nodes_;
  const kj::HttpHeaderTable& table_;
  const header_names& names_;
};

}  // namespace troupe::gateway
