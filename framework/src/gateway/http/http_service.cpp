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

/// Proxies and KJ resolve escapes and dot segments differently, so a path that has them could pass a proxy's
/// allow-list and then reach another service. No path of the gateway needs either.
bool is_canonical(std::string_view path) {
  return path.find_first_of("%\\#") == std::string_view::npos && path.find("/.") == std::string_view::npos;
}

error error_of(const kj::Exception& failure) {
  const std::string_view description = failure.getDescription().cStr();
  // A node that stops drops its callbacks, and with them the fulfillers of their promises.
  if (description.find("PromiseFulfiller") != std::string_view::npos)
    return {code::unavailable, "this node stopped before there was an answer"};
  if (description.find("bad_alloc") != std::string_view::npos)
    return {code::resource_exhausted,
            "the gateway ran out of memory, and the call may have been executed; give the process more "
            "memory or lower gateway.max_buffer_bytes"};
  return {code::internal, "the request failed at the gateway: " + wire::reason_of(failure)};
}

}  // namespace

bool http_service::allows(std::string_view origin) const {
  return std::find(in_.how.cors_origins.begin(), in_.how.cors_origins.end(), origin) !=
         in_.how.cors_origins.end();
}

responder http_service::answering(Response& to, const kj::HttpHeaders& headers,
                                  const client_connection& client) const {
  const auto origin = header(headers, names_.origin);
  return {to, table_, names_, std::string(allows(origin) ? origin : ""), client.new_reservation()};
}

result<std::string> http_service::authenticate(const kj::HttpHeaders& headers, const credentials& presented) {
  // A browser shows its certificate for any site's form.
  if (const auto origin = header(headers, names_.origin);
      !presented.certified.empty() && !origin.empty() && !allows(origin) &&
      origin != "https://" + std::string(header(headers, kj::HttpHeaderId::HOST)))
    return error{code::permission_denied,
                 "pages of " + std::string(origin) + " may not call: see gateway.cors_origins"};
  return in_.authenticator.authenticate(presented);
}

std::optional<reply> http_service::refusal_of(const kj::HttpHeaders& headers) const {
  // Whom TLS has brought here by another name knows that.
  if (what_ == route_set::monitoring || !in_.how.certificate.empty()) return std::nullopt;
  const std::string host(header(headers, kj::HttpHeaderId::HOST));
  if (is_own_host(host, in_.how.allowed_hosts)) return std::nullopt;
  return refusal(421,
                 {code::permission_denied, "this gateway is not called '" + host +
                                               "': name the host in gateway.allowed_hosts if it should be"});
}

kj::Promise<void> http_service::request(kj::HttpMethod verb, kj::StringPtr url,
                                        const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                        const client_connection& client, std::string_view certified,
                                        Response& to) {
  auto answer = answering(to, headers, client);
  // A proxy before this one may have believed the other length, and the rest would be somebody's next
  // request.
  if (headers.get(kj::HttpHeaderId::CONTENT_LENGTH) != nullptr &&
      headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) != nullptr)
    return answer
        .say(refusal(
            error{code::invalid_argument, "a request has a Content-Length or a Transfer-Encoding, not both"}))
        .then([]() -> kj::Promise<void> { return KJ_EXCEPTION(DISCONNECTED, "a request of two lengths"); });
  if (const auto why = refusal_of(headers)) return answer.say(*why);
  if (verb == kj::HttpMethod::OPTIONS) return answer.allow_call();
  const auto path = path_of(url);
  if (!is_canonical(path))
    return answer.say(refusal(
        error{code::not_found, "a path must not contain escapes or dot segments; call /SERVICE/METHOD"}));
  // Health and the page are for everybody who comes this far.
  if (what_ == route_set::monitoring || path != "/metrics")
    KJ_IF_MAYBE (told, monitors_.answer(path, answer)) return kj::mv(*told);
  if (what_ == route_set::monitoring)
    return answer.say(refusal(error{code::not_found, "here are /metrics, /live, /ready and /ready/SERVICE"}));
  KJ_IF_MAYBE (shown, show_page(verb, path, answer)) return kj::mv(*shown);
  credentials presented{std::string(header(headers, names_.authorization)), std::string(certified)};
  const auto principal = authenticate(headers, presented);
  if (!principal) return answer.say(refusal(principal.error()));
  KJ_IF_MAYBE (told, monitors_.answer(path, answer)) return kj::mv(*told);
  return serve_authenticated(verb, url, headers, body, *principal, std::move(answer), client)
      .exclusiveJoin(in_.authenticator.fail_when_revoked(std::move(presented), *principal));
}

kj::Promise<void> http_service::serve_authenticated(kj::HttpMethod verb, kj::StringPtr url,
                                                    const kj::HttpHeaders& headers,
                                                    kj::AsyncInputStream& body, const std::string& principal,
                                                    responder answer, const client_connection& client) {
  KJ_IF_MAYBE (told, nodes_.answer(verb, url, principal, form_wanted(headers, names_), answer))
    return kj::mv(*told);
  if (path_of(url) == "/openapi.json")
    return in_.known.all().then([answer](const std::vector<interface_ptr>& services) {
      return answer.say({200, openapi_of(services)});
    });
  auto asked = read_request(verb, url, headers, names_);
  if (const auto* const instead = std::get_if<reply>(&asked)) return answer.say(*instead);
  if (const auto full = in_.unanswered.refusal(client.address)) return answer.say(refusal(*full));
  auto call = kj::heap<http_call>(in_, principal, std::get<gateway::request>(std::move(asked)), body,
                                  std::move(answer), client);
  auto done = call->run();
  return done.attach(kj::mv(call), in_.unanswered.count(client.address));
}

kj::Promise<void> http_service::handleClientProtocolError(kj::HttpHeaders::ProtocolError what, Response& to) {
  return responder(to, table_, names_, "", nullptr)
      .say(refusal(what.statusCode, {code::invalid_argument, what.description.cStr()}));
}

kj::Promise<void> http_service::handleApplicationError(kj::Exception what, kj::Maybe<Response&> to) {
  // Of an answer that has begun, or of somebody who has gone, there is nothing to say.
  if (what.getType() == kj::Exception::Type::DISCONNECTED) return kj::READY_NOW;
  const auto failure = error_of(what);
  if (failure.code != code::unavailable) in_.log_throttled(printable_entry(failure.message));
  KJ_IF_MAYBE (there, to) return responder(*there, table_, names_, "", nullptr).say(refusal(failure));
  return kj::READY_NOW;
}

}  // namespace troupe::gateway
