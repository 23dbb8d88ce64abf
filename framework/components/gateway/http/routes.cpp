#include "gateway/http/routes.hpp"

#include <algorithm>
#include <functional>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/combinators.hpp>
#include <troupe/principal.hpp>
#include <troupe/timer.hpp>

#include "base/admin_services.hpp"
#include "base/did_you_mean.hpp"
#include "base/method_names.hpp"
#include "base/rpc/metadata.hpp"
#include "base/strings.hpp"
#include "gateway/grpc/standard_services.hpp"
#include "gateway/http/openapi.hpp"
#include "gateway/http/proxied_call.hpp"
#include "runtime/clock.hpp"

namespace troupe::gateway {

namespace {

/// The headers that a page of an allowed origin may send, in addition to the allowed metadata.
constexpr const char* cors_request_headers =
    "Authorization, Content-Type, Content-Encoding, Idempotency-Key, Last-Event-ID, traceparent, tracestate, "
    "baggage, "
    "Connect-Protocol-Version, Connect-Timeout-Ms, Connect-Content-Encoding, Connect-Accept-Encoding, "
    "Grpc-Timeout, Grpc-Encoding, Grpc-Accept-Encoding, X-Grpc-Web, X-User-Agent";

/// gRPC and Connect report an unknown service or method as `unimplemented`. They keep `not_found` for
/// handlers.
code unknown_method_code(bool is_protobuf) { return is_protobuf ? code::unimplemented : code::not_found; }

const reflection::method_view* find_exposed(const exposed_service& service, std::string_view name,
                                            bool is_grpc_name) {
  return is_grpc_name ? service.find_by_grpc_name(name) : service.find(name);
}

error blame_shutdown(http::client_request& request) {
  request.blame(http::end_reason::draining);
  return {code::unavailable,
          "this gateway is shutting down; the call was not executed, so send it to another gateway"};
}

/// The outbound port needs no credentials, so it must be out of reach for a browser, and for a bug that makes
/// the server fetch a URL (server-side request forgery). Neither can send gRPC over cleartext HTTP/2.
void require_grpc(const http::client_request& request, std::string_view path) {
  const auto& head = request.head();
  const auto type = media_type_of(head.headers);
  if (head.version != http::version::http_2 || head.method != "POST" || !parse_method_path(path) ||
      (type != "application/grpc" && !type.starts_with("application/grpc+")))
    throw request_failure(
        415, {code::unimplemented, "the outbound port accepts only gRPC; send other requests to a gateway"});
}

/// Awaits `operation`, which may wait for a schema, until the client's timeout expires. It then yields an
/// error if `T` is a `result`, and throws if `T` is void. The fetch continues for later requests.
template <class T>
task<T> within_client_timeout(const http::client_request& request, task<T> operation) {
  // Local lookups get time to finish, so that a tiny timeout does not reveal which services are hidden.
  constexpr duration min_wait = 10ms;
  const auto timeout = parse_timeout(request.head().headers);
  if (!timeout || !*timeout) co_return co_await std::move(operation);
  const auto limit = std::max<duration>(request.arrived_at() + **timeout - runtime::now(), min_wait);
  auto outcome = co_await with_timeout(limit, std::move(operation)).result();
  if constexpr (std::is_void_v<T>) {
    if (!outcome) throw request_failure(error{code::deadline_exceeded, "the call timed out"});
  } else {
    if (outcome) co_return *std::move(outcome);
    co_return error{code::deadline_exceeded,
                    "the timeout expired while the gateway looked up the service; the call was not executed"};
  }
}

task<> send_redirect(http::client_request& request, std::string location) {
  http::header_list headers;
  headers.add("location", std::move(location));
  co_return request.send({307, ""}, std::move(headers));
}

}  // namespace

call_routes::call_routes(const http::port_state& port, http::request_server& server, schema_cache& schemas,
                         http_authenticator& authenticator, dashboard_backend* dashboard,
                         const async_event& draining)
    : port_(port),
      server_(server),
      config_(port.config),
      cluster_client_(port.node.port),
      schemas_(schemas),
      authenticator_(authenticator),
      draining_(draining),
      dashboard_(dashboard),
      health_(port.node, draining, config_.error_detail,
              std::bind_front(&schema_cache::is_exposed, &schemas)),
      admin_(port, dashboard, draining) {}

task<> call_routes::serve(http::client_request& request) {
  return serve_in_protocol(request, port_, [this, &request](call_protocol& protocol, std::string_view path) {
    return route(request, protocol, path);
  });
}

task<> call_routes::route(http::client_request& request, call_protocol& protocol, std::string_view path) {
  const bool is_preflight = std::string_view(request.head().method) == "OPTIONS";
  if (!is_preflight) request.outcome().method = server_.counters().find_label(path);
  const bool is_route = may_be_route(request, path);
  if (request.outcome().method == http::method_label::unknown && (is_preflight || !is_route))
    if (const std::string_view name = is_preflight ? "preflight" : endpoint_at(path); !name.empty())
      label(request, name, gateway_endpoints_name, name);
  if (config_.is_outbound) require_grpc(request, path);
  if (const auto origin = request.header("origin"); is_allowed_origin(origin))
    request.allow_origin(origin, uses_cookies());
  check_host(request);
  if (is_preflight) return send_preflight(request, is_route ? path : "");
  if (monitoring::health_endpoints::is_probe(path))
    return within_client_timeout(request, health_.serve_probe(request, path));
  if (path.starts_with(monitoring::grpc_health_prefix))
    return within_client_timeout(request, serve_health_service(request, protocol, path, health_));
  // The dashboard's URLs are relative, so its address must end with a slash.
  if (dashboard_ != nullptr && path == config_.path_prefix)
    return send_redirect(request, config_.path_prefix + "/");
  if (dashboard_ == nullptr || !dashboard_->is_file_path(path))
    return is_route ? serve_routed(request, protocol, path) : serve_protected(request, protocol, path);
  if (!request.is_read())
    throw request_failure(405, {code::unimplemented, "the dashboard accepts only GET and HEAD requests"});
  return request.compress_and_send(dashboard_->read_file(path));
}

bool call_routes::may_be_route(http::client_request& request, std::string_view path) const {
  if (request.outcome().method != http::method_label::unknown || config_.is_outbound ||
      !reflection::is_routable_path(path))
    return false;
  // The methods of a service without a package take priority.
  const auto target = parse_method_path(path);
  const auto service = target ? schemas_.find_fresh(std::string(target->service)) : nullptr;
  return !service ||
         (service->find(target->method) == nullptr && service->find_by_grpc_name(target->method) == nullptr);
}

task<> call_routes::serve_routed(http::client_request& request, call_protocol& protocol,
                                 std::string_view path) {
  std::shared_ptr<const route_table> routes;
  const auto look_up = [&]() -> task<> { routes = co_await schemas_.find_routes(path); };
  co_await within_client_timeout(request, look_up());
  auto match = routes->find(request.head().method, path);
  if (!match) co_return co_await serve_protected(request, protocol, path);
  const auto& called = match->route->method->info;
  const auto method_path = "/" + called.service + "/" + called.name;
  label(request, method_path, called.service, called.name);
  const auto own_protocol = make_route_protocol(request, *std::move(match), config_);
  try {
    co_await serve_protected(request, *own_protocol, method_path);
  } catch (...) {
    fail_with_current_exception(*own_protocol, port_);
  }
}

void call_routes::label(http::client_request& request, std::string_view path, std::string_view service,
                        std::string_view method) {
  if (auto& current = request.outcome().method; current == http::method_label::unknown)
    current = server_.counters().add_label(path, service, method);
}

std::string_view call_routes::endpoint_at(std::string_view path) const {
  if (monitoring::health_endpoints::is_probe(path) || path.starts_with(monitoring::grpc_health_prefix))
    return "health";
  if (path == "/metrics") return "metrics";
  if (path.starts_with("/api/")) return "admin";
  if (path == "/openapi.json" || is_server_reflection(path)) return "schema";
  return dashboard_ != nullptr && dashboard_->is_file_path(path) ? "dashboard" : "";
}

void call_routes::check_host(const http::client_request& request) const {
  // HTTPS needs no check, because the client verifies the host name against the gateway's certificate. Only
  // HTTP/1.0 may omit the header, which browsers never do.
  const auto& host = request.head().authority;
  if (!config_.certificate.empty() || host.empty() || is_allowed_host(host, config_.allowed_hosts)) return;
  // A page that reaches the gateway under its own name has none of the gateway's credentials.
  if (config_.allow_plaintext && config_.requires_credentials() && config_.allowed_hosts.empty()) return;
  throw request_failure(421,
                        {code::permission_denied, "this gateway does not serve the host '" + host +
                                                      "'; to allow it, add it to gateway.allowed_hosts"});
}

bool call_routes::is_allowed_origin(std::string_view origin) const {
  return std::ranges::find(config_.cors_origins, origin) != config_.cors_origins.end();
}

bool call_routes::uses_cookies() const {
  return authenticator_.reads_cookies() || is_metadata_header("cookie", config_);
}

void call_routes::check_origin(const http::client_request& request, const call_protocol& protocol) const {
  // A browser presents its client certificate and its cookies even if another site's page sent the request.
  // Checking the origin prevents cross-site request forgery.
  const auto origin = request.header("origin");
  if (origin.empty() || is_allowed_origin(origin)) return;
  const bool may_use_cookie = uses_cookies() && !request.header("cookie").empty();
  // A route may accept a form or an empty body, which another site can send without a preflight.
  const bool may_be_form = protocol.is_routed() && !request.is_read();
  if (request.connection().certificate_principal.empty() && !may_use_cookie && !may_be_form) return;
  // A gateway without a certificate may be behind a proxy that serves HTTPS.
  const auto& host = request.head().authority;
  if (origin == "https://" + host || (config_.certificate.empty() && origin == "http://" + host)) return;
  throw request_failure(error{code::permission_denied,
                              "cross-origin requests from " + std::string(origin) +
                                  " are not allowed; to allow them, add the origin to gateway.cors_origins"});
}

task<> call_routes::send_preflight(http::client_request& request, std::string_view route_path) {
  std::string allowed = cors_request_headers, verbs = "GET, POST";
  if (!route_path.empty() && is_allowed_origin(request.header("origin"))) {
    const auto routes = co_await schemas_.find_routes(route_path);
    if (const auto match = routes->find(request.header("access-control-request-method"), route_path)) {
      verbs = match->route->rule.verb;
      for (const auto& header : match->route->rule.headers) allowed.append(", ").append(header.name);
    }
  }
  const auto requested = strings::to_lower(request.header("access-control-request-headers"));
  for (std::string_view remaining = requested; !remaining.empty();)
    if (const auto name = strings::trim(strings::take_until(remaining, ','));
        is_metadata_header(name, config_))
      allowed.append(", ").append(name);
  http::header_list headers;
  headers.add("access-control-allow-methods", std::move(verbs));
  headers.add("access-control-allow-headers", std::move(allowed));
  headers.add("access-control-max-age", "7200");
  co_return request.send({204, ""}, std::move(headers));
}

task<> call_routes::serve_protected(http::client_request& request, call_protocol& protocol,
                                    std::string_view path) {
  check_origin(request, protocol);
  // A proxy might check one of the headers while the gateway used the other.
  if (request.head().headers.count("authorization") > 1)
    throw request_failure(
        error{code::invalid_argument, "the request has several Authorization headers; send only one"});
  // An authenticator sees one path for each method, so that a rule for that path applies in all protocols.
  std::string schema_path(path);
  if (const auto target = parse_method_path(path);
      target && protocol.protobuf_encoding() && !is_server_reflection(path))
    schema_path.replace(path.size() - target->method.size(), target->method.size(),
                        schema_method_name(target->method));
  auto caller = co_await authenticator_.authenticate(request, schema_path);
  if (!caller && caller.error().code == code::unauthenticated)
    co_return co_await serve_unauthenticated(request, protocol, path, caller.error());
  if (!caller && caller.error().code != code::permission_denied)
    request.blame(http::end_reason::authenticator);
  if (!caller) co_return protocol.fail(caller.error());
  if (config_.access_log) request.outcome().principal = caller->principal;
  if (const auto charged = request.charge_to(caller->principal); !charged)
    co_return protocol.fail(charged.error());
  if (const auto& certificate = request.connection().certificate) {
    caller->expires_at = std::min(caller->expires_at, certificate->expires_at);
    if (caller->trusted_by == nullptr) {
      caller->trusted_by = &port_.certificate->client_authorities();
      caller->credential_id = certificate->trust_anchor;
    }
  }
  auto serving = serve_authenticated(request, protocol, path, *caller);
  if (caller->trusted_by == nullptr && caller->expires_at == never) co_return co_await std::move(serving);
  const auto ended = co_await when_any(std::move(serving), wait_until_expired(request, *caller),
                                       wait_until_revoked(*caller));
  if (ended.index() == 0) co_return;
  protocol.fail(error{code::unauthenticated,
                      ended.index() == 1 ? "the credentials have expired; resume the stream with new ones"
                                         : "the request's token, its signing key or the client's CA was "
                                           "revoked; continue with new credentials"});
}

task<> call_routes::wait_until_expired(const http::client_request& request, const http_caller& caller) {
  if (caller.expires_at == never) co_await std::suspend_always();
  co_await sleep(caller.expires_at - runtime::now());
  if (request.is_admitted_call()) co_await std::suspend_always();
  co_await sleep(pace_ending());
}

task<> call_routes::wait_until_revoked(const http_caller& caller) {
  if (caller.trusted_by == nullptr) co_await std::suspend_always();
  co_await caller.trusted_by->wait_until_revoked(caller.credential_id);
  co_await sleep(pace_ending());
}

duration call_routes::pace_ending() {
  const auto now = runtime::now();
  last_ending_at_ = std::max(last_ending_at_ + std::chrono::microseconds(250), now);
  return last_ending_at_ - now;
}

task<> call_routes::serve_unauthenticated(http::client_request& request, call_protocol& protocol,
                                          std::string_view path, const error& denial) {
  const auto target = parse_method_path(path);
  if (!target) co_return protocol.fail(denial);
  const http_caller caller{std::string(principal_kind::anonymous)};
  const std::string service_name(target->service);
  auto service = schemas_.find_fresh(service_name);
  if (!service) {
    const error_filter errors(config_, caller.principal, port_.log_call_error);
    auto found = co_await within_client_timeout(request, schemas_.find_anonymous(service_name, errors));
    service = value_or_fail(std::move(found));
  }
  const auto* const method =
      service ? find_exposed(*service, target->method, protocol.protobuf_encoding().has_value()) : nullptr;
  if (method != nullptr) label(request, path, service->service(), method->info.name);
  if (method == nullptr || !method->allows_anonymous) co_return protocol.fail(denial);
  if (config_.access_log) request.outcome().principal = caller.principal;
  auto serving = serve_call(request, protocol, path, caller, service);
  if (method->param_item_type || method->result_item_type) co_return co_await std::move(serving);
  const auto in_time = co_await with_timeout(config_.unauthenticated_timeout, std::move(serving)).result();
  if (!in_time)
    protocol.fail(error{code::deadline_exceeded, "a call without credentials must end within " +
                                                     format_duration(config_.unauthenticated_timeout) +
                                                     "; send credentials to get more time"});
}

task<> call_routes::serve_authenticated(http::client_request& request, call_protocol& protocol,
                                        std::string_view path, const http_caller& caller) {
  if (path == "/metrics" || path.starts_with("/api/")) {
    succeed_or_fail(check_admin_access(config_, caller.principal));
    return path == "/metrics" ? health_.serve_metrics(request)
                              : admin_.serve(request, protocol, path, caller.principal);
  }
  if (path == "/openapi.json") return within_client_timeout(request, serve_openapi(request));
  if (is_server_reflection(path)) return within_client_timeout(request, serve_reflection(request, protocol));
  return serve_call(request, protocol, path, caller, nullptr);
}

task<> call_routes::serve_openapi(http::client_request& request) {
  auto services = co_await schemas_.find_all();
  const openapi_options described{
      .path_prefix = config_.path_prefix,
      .accepts_bearer_token = !config_.tokens.empty() || config_.authenticates_users(),
      .cookie = config_.jwt.cookie,
      .requires_client_certificate = !config_.client_ca.empty(),
      .allows_anonymous = !config_.requires_credentials()};
  const auto routes = co_await schemas_.find_routes("");
  auto generate = [services = std::move(services), routes, described] {
    return generate_openapi(services, described, routes.get());
  };
  auto document = co_await request.run_on_pool(std::move(generate));
  co_await request.compress_and_send({200, std::move(document)});
}

task<> call_routes::serve_reflection(http::client_request& request, call_protocol& protocol) {
  succeed_or_fail(request.admit(http::request_kind::stream));
  // Tools keep the stream open for as long as they run, which must not delay a shutdown.
  const auto ended =
      co_await when_any(draining_.wait(), serve_server_reflection(request, protocol, schemas_));
  if (ended.index() == 0) throw request_failure(blame_shutdown(request));
}

task<> call_routes::serve_call(http::client_request& request, call_protocol& protocol, std::string_view path,
                               const http_caller& caller, service_ptr service) {
  const bool is_protobuf = protocol.protobuf_encoding().has_value();
  if (!request.is_read() && request.head().method != "POST" && !protocol.is_routed())
    throw request_failure(
        405, {code::unimplemented, "unsupported HTTP method; use POST, or GET for a read-only method"});
  const auto target = parse_method_path(path);
  if (!target)
    throw request_failure(error{
        unknown_method_code(is_protobuf),
        "no route matches " + std::string(path) +
            "; to call a method, POST its parameters as JSON to /SERVICE/METHOD, such as /shop.Cart/get"});
  auto settings = value_or_fail(parse_call_options(
      request.head().headers, config_, is_protobuf ? plain_metadata::accepted : plain_metadata::ignored));
  if (caller.principal == principal_kind::anonymous && !caller.user)
    succeed_or_fail(check_anonymous_key(settings.metadata));
  rpc::override_metadata(settings.metadata, caller.metadata);
  if (!config_.client_address_metadata.empty())
    rpc::override_metadata(settings.metadata,
                           {{config_.client_address_metadata, format_ip_address(request.client())}});

  if (request.connection().rejects_calls) co_return protocol.fail(blame_shutdown(request));
  if (const auto in_time = server_.check_wait(request, settings.timeout); !in_time)
    co_return protocol.fail(in_time.error());
  request.delay_shutdown();

  const error_filter errors(config_, caller.principal, port_.log_call_error);
  const std::string service_name(target->service);
  if (!service) service = schemas_.find_fresh(service_name);
  if (!service) {
    auto found = co_await within_client_timeout(request, schemas_.find(service_name, errors));
    if (!found && found.error().code == code::not_found)
      throw request_failure(error{unknown_method_code(is_protobuf), found.error().message});
    if (!found && schemas_.lacks_schema_of(service_name))
      label(request, service_name + "/", service_name, "unknown");
    service = value_or_fail(std::move(found));
  }
  const auto& method = find_method(*service, target->method, is_protobuf);
  label(request, path, service_name, method.info.name);
  call_spec spec{protocol.select_codec(service, method),
                 config_.is_outbound ? cluster_client_ : cluster_client_.on_behalf_of(caller.principal),
                 errors, std::move(settings), caller.user};
  proxied_call forwarded(request, protocol, std::move(spec), config_, draining_);
  co_await forwarded.run();
}

const reflection::method_view& call_routes::find_method(const exposed_service& service, std::string_view name,
                                                        bool is_grpc_name) {
  const auto* const method = find_exposed(service, name, is_grpc_name);
  if (method != nullptr && (!is_grpc_name || config_.authenticator == nullptr)) return *method;
  const auto schema_name = is_grpc_name ? schema_method_name(name) : std::string(name);
  if (method != nullptr && method->info.name == schema_name) return *method;
  // The authenticator has seen the path of the other method.
  if (method != nullptr)
    throw request_failure(error{code::unimplemented,
                                "the gateway's authenticator cannot distinguish " + std::string(name) +
                                    " from a method of " + service.service() +
                                    " whose name differs only in case or underscores; rename one of them"});
  if (service.find(schema_name) == nullptr) schemas_.log_hidden(service.full_schema().find(schema_name));
  std::vector<std::string> names;
  for (const auto& exposed : service.methods())
    names.push_back(is_grpc_name ? protobuf::grpc_method_name(exposed) : exposed.info.name);
  throw request_failure(
      error{unknown_method_code(is_grpc_name), service.service() + " has no method '" + std::string(name) +
                                                   "'" + did_you_mean(name, {names.begin(), names.end()})});
}

}  // namespace troupe::gateway
