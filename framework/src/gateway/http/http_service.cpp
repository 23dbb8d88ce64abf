#include "gateway/http/http_service.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/escape.hpp"
#include "base/url.hpp"
#include "gateway/dashboard/dashboard_assets.hpp"
#include "gateway/http/openapi.hpp"

namespace troupe::gateway {

namespace {

std::string_view path_of(kj::StringPtr url) { return without_query({url.begin(), url.size()}); }

/// Returns true if `path` has no percent escapes or dot segments such as "/..". Proxies and KJ normalize
/// those differently, so such a path could pass a proxy's allowlist and then reach a different service.
bool is_canonical(std::string_view path) {
  return path.find_first_of("%\\#") == std::string_view::npos && path.find("/.") == std::string_view::npos;
}

error to_error(const kj::Exception& failure) {
  const std::string_view description = failure.getDescription().cStr();
  // A stopping node drops its pending callbacks, which breaks the promises that they would have fulfilled.
  if (description.find("PromiseFulfiller") != std::string_view::npos)
    return {code::unavailable, "this node stopped before the request completed"};
  if (description.find("bad_alloc") != std::string_view::npos)
    return {code::resource_exhausted,
            "the gateway ran out of memory, and the call may have been executed; give the process more "
            "memory or lower gateway.max_buffer_bytes"};
  return {code::internal, "the request failed at the gateway: " + wire::describe_exception(failure)};
}

}  // namespace

bool http_service::is_allowed_origin(std::string_view origin) const {
  return std::find(deps_.config.cors_origins.begin(), deps_.config.cors_origins.end(), origin) !=
         deps_.config.cors_origins.end();
}

responder http_service::make_responder(Response& response, const kj::HttpHeaders& headers,
                                       const client_connection& client) const {
  const auto origin = header_value(headers, names_.origin);
  return {response,
          table_,
          names_,
          {std::string(is_allowed_origin(origin) ? origin : ""), deps_.authenticator.reads_cookies()},
          client.new_reservation()};
}

std::optional<reply> http_service::check_origin(const kj::HttpHeaders& headers,
                                                const credentials& presented) const {
  // A browser presents its client certificate and its cookies even if another site's page sent the request.
  // Checking the origin prevents cross-site request forgery.
  const auto origin = header_value(headers, names_.origin);
  const bool may_use_cookie =
      deps_.authenticator.reads_cookies() && !header_value(headers, names_.cookie).empty();
  if (origin.empty() || is_allowed_origin(origin) ||
      (presented.certificate_principal.empty() && !may_use_cookie))
    return std::nullopt;
  // A gateway without a certificate may be behind a proxy that serves HTTPS.
  const std::string host(header_value(headers, kj::HttpHeaderId::HOST));
  if (origin == "https://" + host || (deps_.config.certificate.empty() && origin == "http://" + host))
    return std::nullopt;
  return error_reply(error{code::permission_denied,
                           "cross-origin requests from " + std::string(origin) +
                               " are not allowed; to allow them, add the origin to gateway.cors_origins"});
}

std::optional<reply> http_service::check_host(const kj::HttpHeaders& headers) const {
  // HTTPS needs no check, because the client verifies the host name against the gateway's certificate.
  if (routes_ == route_set::monitoring || !deps_.config.certificate.empty()) return std::nullopt;
  const std::string host(header_value(headers, kj::HttpHeaderId::HOST));
  if (is_allowed_host(host, deps_.config.allowed_hosts)) return std::nullopt;
  return error_reply(421, {code::permission_denied, "this gateway does not serve the host '" + host +
                                                        "'; to allow it, add it to gateway.allowed_hosts"});
}

kj::Promise<void> http_service::request(kj::HttpMethod verb, kj::StringPtr url,
                                        const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                        const client_connection& client,
                                        std::string_view certificate_principal, Response& response) {
  auto output = make_responder(response, headers, client);
  // Reject a request that has both length headers, to prevent request smuggling. If a proxy and the gateway
  // disagreed on where the body ends, the leftover bytes would be parsed as the next request.
  if (headers.get(kj::HttpHeaderId::CONTENT_LENGTH) != nullptr &&
      headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) != nullptr)
    return output
        .send(error_reply(error{code::invalid_argument,
                                "the request has both Content-Length and Transfer-Encoding; send only one"}))
        .then([]() -> kj::Promise<void> {
          return KJ_EXCEPTION(DISCONNECTED, "the request has conflicting length headers");
        });
  if (const auto rejection = check_host(headers)) return output.send(*rejection);
  if (verb == kj::HttpMethod::OPTIONS) return output.send_preflight();
  const auto path = path_of(url);
  if (!is_canonical(path))
    return output.send(error_reply(error{
        code::not_found,
        "a path must not contain percent escapes or dot segments such as '/..'; call /SERVICE/METHOD"}));
  // Health checks and the dashboard's files need no credentials. Neither does /metrics on a monitoring port.
  if (routes_ == route_set::monitoring || path != "/metrics")
    KJ_IF_MAYBE (handled, health_.try_handle(path, output)) return kj::mv(*handled);
  if (routes_ == route_set::monitoring)
    return output.send(error_reply(error{
        code::not_found, "unknown path; this port serves only /metrics, /live, /ready and /ready/SERVICE"}));
  KJ_IF_MAYBE (handled, serve_dashboard(verb, path, output)) return kj::mv(*handled);
  credentials presented{std::string(header_value(headers, names_.authorization)),
                        std::string(certificate_principal)};
  if (const auto rejection = check_origin(headers, presented)) return output.send(*rejection);
  // KJ keeps the URL, the headers and the body alive until the returned promise is destroyed.
  return deps_.authenticator.authenticate(verb, path, headers, presented)
      .then([=, this, &headers, &body, &client](result<http_caller>&& caller) -> kj::Promise<void> {
        if (!caller) return output.send(error_reply(caller.error()));
        auto revoked = deps_.authenticator.fail_when_revoked(presented, *caller);
        return serve_authenticated(verb, url, headers, body, *std::move(caller), output, client)
            .exclusiveJoin(kj::mv(revoked));
      });
}

kj::Promise<void> http_service::serve_authenticated(kj::HttpMethod verb, kj::StringPtr url,
                                                    const kj::HttpHeaders& headers,
                                                    kj::AsyncInputStream& body, http_caller caller,
                                                    responder output, const client_connection& client) {
  if (path_of(url) == "/metrics" || path_of(url).starts_with("/api/"))
    if (const auto access = check_admin_access(deps_.config, caller.principal); !access)
      return output.send(error_reply(access.error()));
  KJ_IF_MAYBE (handled, health_.try_handle(path_of(url), output)) return kj::mv(*handled);
  KJ_IF_MAYBE (handled, admin_.try_handle(verb, url, caller.principal,
                                          accepted_stream_format(headers, names_), output))
    return kj::mv(*handled);
  if (path_of(url) == "/openapi.json")
    return deps_.schemas.find_all().then([output](const std::vector<service_ptr>& services) {
      return output.send({200, generate_openapi(services, {})});
    });
  auto parsed = parse_request(verb, url, headers, names_);
  if (const auto* const rejection = std::get_if<reply>(&parsed)) return output.send(*rejection);
  if (const auto rejection = check_metadata_headers(headers, deps_.config)) return output.send(*rejection);
  // The last entry with a key wins, so the authenticator's metadata overrides the client's.
  for (auto& entry : std::exchange(caller.metadata, {}))
    std::get<gateway::request>(parsed).metadata.push_back(std::move(entry));
  if (const auto limit_error = deps_.inflight.check_call(client.address))
    return output.send(error_reply(*limit_error));
  auto call = kj::heap<http_call>(deps_, std::move(caller), std::get<gateway::request>(std::move(parsed)),
                                  body, std::move(output), client);
  auto finished = call->run();
  return finished.attach(kj::mv(call), deps_.inflight.track_call(client.address));
}

kj::Promise<void> http_service::handleClientProtocolError(kj::HttpHeaders::ProtocolError protocol_error,
                                                          Response& response) {
  return responder(response, table_, names_, {}, nullptr)
      .send(error_reply(protocol_error.statusCode,
                        {code::invalid_argument, protocol_error.description.cStr()}));
}

kj::Promise<void> http_service::handleApplicationError(kj::Exception exception,
                                                       kj::Maybe<Response&> response) {
  // DISCONNECTED means that the client is gone or the response was aborted, so no error can be sent.
  if (exception.getType() == kj::Exception::Type::DISCONNECTED) return kj::READY_NOW;
  auto failure = to_error(exception);
  if (failure.code != code::unavailable) deps_.log_throttled(escape_log_entry(failure.message));
  if (failure.code == code::internal)
    failure = error_filter(deps_.config, "", deps_.log_throttled).apply(std::move(failure));
  KJ_IF_MAYBE (unsent_response, response)
    return responder(*unsent_response, table_, names_, {}, nullptr).send(error_reply(failure));
  return kj::READY_NOW;
}

}  // namespace troupe::gateway
