#include "gateway/http/admin_api.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <span>
#include <utility>

#include <capnp/message.h>

#include <troupe/actor_admin.capnp.h>
#include <troupe/admin.capnp.h>
#include <troupe/combinators.hpp>
#include <troupe/principal.hpp>

#include "base/admin_services.hpp"
#include "base/glob.hpp"
#include "base/json_writer.hpp"
#include "base/strings.hpp"
#include "gateway/cancellable_call.hpp"
#include "gateway/http/call_protocol.hpp"
#include "http/codec/uri.hpp"

namespace troupe::gateway {

namespace {

/// A request for all nodes waits no longer than this for any of them. A request for one node has the timeout
/// that the method declares.
constexpr duration fan_out_timeout = std::chrono::seconds(1);
constexpr std::string_view dashboard_view_prefix = "/api/dashboard/";

// The admin methods that are available over HTTP. They are listed explicitly, so that a new method
// is not exposed by accident.
constexpr std::array<std::string_view, 17> read_only_methods = {
    "node",  "members", "services", "status", "explain", "connections", "calls",  "explainCall",    "events",
    "trace", "watch",   "actors",   "locate", "inspect", "listPending", "topics", "trafficPolicies"};
constexpr std::array<std::string_view, 3> command_methods = {"drain", "applyTrafficPolicies", "fault"};

template <class Interface>
interface_ptr load_interface(std::string_view service) {
  return std::make_shared<reflection::interface_view>(
      reflection::interface_view::load(std::string(service), capnp::Schema::from<Interface>()).value());
}

/// Returns the member named `name`, or the gateway's own node if `name` is empty.
result<membership::member> resolve_target(const std::string& name, const std::string& own_name,
                                          const std::vector<membership::member>& members) {
  const auto found = std::ranges::find(members, name.empty() ? own_name : name, &membership::member::name);
  if (found != members.end()) return *found;
  if (!name.empty()) return error{code::not_found, "no live node is named '" + name + "'; see /api/members"};
  if (members.empty()) return error{code::unavailable, "this gateway knows of no live member of its cluster"};
  return members.front();  // the gateway's own node is not a member, so use any member
}

/// Fails with `not_found` if `member` lacks the service of `method`. A call would wait for it until the
/// timeout.
result<void> check_serves(const membership::member& member, const reflection::method_view& method) {
  if (method.info.service != actor_admin_service_name ||
      std::ranges::count(member.registration.services, method.info.service,
                         &membership::service_entry::name) > 0)
    return {};
  return error{code::not_found, "node " + member.name + " hosts no virtual actors; select another node"};
}

/// Calls one node, and returns its entry in the response to a request for all nodes.
task<std::string> query_member(http::client_request& request, const call_spec& spec,
                               capnp::DynamicStruct::Reader params, const membership::member& member) {
  const auto name = json_string(member.name) + ":";
  if (const auto served = check_serves(member, spec.codec->method()); !served)
    co_return name + R"({"error":)" + error_reply(served.error()).body + "}";
  cancellable_call sending(spec.cluster_client.start(spec.codec->method(), params)
                               .to_node(member.id.node)
                               .timeout(fan_out_timeout));
  const auto outcome = co_await sending;
  if (!outcome) co_return name + R"({"error":)" + error_reply({outcome.error(), {}}).body + "}";
  const auto json = co_await request.convert(outcome.message_bytes(), [codec = spec.codec, outcome] {
    return codec->encode_results(*outcome, max_encoded_bytes);
  });
  co_return name + (json ? *json : R"({"error":)" + error_reply(json.error()).body + "}");
}

task<> query_all_members(http::client_request& request, const call_spec& spec,
                         const std::vector<membership::member>& members) {
  capnp::MallocMessageBuilder message;
  const auto params = message.initRoot<capnp::DynamicStruct>(spec.codec->method().params);
  succeed_or_fail(spec.codec->decode_params(*spec.params, params));
  const auto entries = co_await when_all(members, [&](const auto& member) -> task<std::string> {
    co_return co_await query_member(request, spec, params.asReader(), member);
  });
  auto json = "{" + strings::join(entries, ",\n") + "}";
  co_await request.compress_and_send({200, std::move(json)});
}

}  // namespace

result<void> check_admin_access(const options& config, const std::string& principal) {
  if (kind_of(principal) == principal_kind::user)
    return error{
        code::permission_denied,
        "end users may not use /api or /metrics; send a token from the file given by gateway.tokens"};
  for (const auto& pattern : config.admin_principals)
    if (glob_matches(pattern, principal)) return {};
  return error{principal == principal_kind::anonymous ? code::unauthenticated : code::permission_denied,
               principal +
                   " may not use this endpoint; authenticate as one of the principals in "
                   "gateway.admin_principals, which by default are the operators"};
}

admin_api::admin_api(const http::port_state& port, dashboard_backend* dashboard, const async_event& draining)
    : port_(port),
      draining_(draining),
      dashboard_(dashboard),
      admin_interface_(load_interface<admin::Admin>(admin_service_name)),
      actor_admin_interface_(load_interface<admin::ActorAdmin>(actor_admin_service_name)) {}

const reflection::method_view& admin_api::find_method(const http::client_request& request,
                                                      std::string_view path,
                                                      const std::string& principal) const {
  if (!request.is_read() && request.head().method != "POST")
    throw request_failure(405,
                          {code::unimplemented,
                           "unsupported HTTP method; under /api, use GET for queries and POST for commands"});
  // Requiring credentials prevents cross-site request forgery: any web page can send a POST, but not with an
  // Authorization header.
  if (!request.is_read() && principal == principal_kind::anonymous)
    throw request_failure(
        error{code::unauthenticated,
              "a POST to /api needs credentials; send a token from the file given by gateway.tokens"});
  using name_list = std::span<const std::string_view>;
  const auto allowed_methods = request.is_read() ? name_list(read_only_methods) : name_list(command_methods);
  const std::string name(path.substr(std::string_view("/api/").size()));
  if (std::ranges::find(allowed_methods, name) == allowed_methods.end())
    throw request_failure(error{code::not_found, "unknown endpoint /api/" + name +
                                                     "; the endpoints for this HTTP method are " +
                                                     strings::join(allowed_methods, ", ")});
  return *interface_with(name)->find(name);
}

const interface_ptr& admin_api::interface_with(const std::string& method) const {
  return admin_interface_->find(method) != nullptr ? admin_interface_ : actor_admin_interface_;
}

task<> admin_api::serve_dashboard_view(http::client_request& request, std::string view) {
  if (dashboard_ == nullptr)
    throw request_failure(
        error{code::not_found,
              "this gateway has no dashboard; to enable it, link the program with troupe::dashboard "
              "and set gateway.dashboard"});
  if (!request.is_read())
    throw request_failure(405,
                          {code::unimplemented, "the dashboard's views accept only GET and HEAD requests"});
  const auto query = value_or_fail(http::parse_query(request.head().target));
  auto json = co_await dashboard_->render(std::move(view), {query.begin(), query.end()});
  co_await request.compress_and_send({200, value_or_fail(std::move(json))});
}

task<> admin_api::serve(http::client_request& request, call_protocol& protocol, std::string_view path,
                        const std::string& principal) {
  if (path.starts_with(dashboard_view_prefix))
    co_return co_await serve_dashboard_view(request, std::string(path.substr(dashboard_view_prefix.size())));
  const auto& method = find_method(request, path, principal);
  std::string target, message;
  for (const auto& parameter : value_or_fail(http::parse_query(request.head().target))) {
    if (parameter.first == "node") target = parameter.second;
    if (parameter.first == "message") message = parameter.second;
  }
  call_spec spec{
      .codec = make_json_codec(interface_with(method.info.name), method, accepted_stream_format(request)),
      .cluster_client = reflection::dynamic_client(port_.node.port).on_behalf_of(principal),
      .errors = error_filter::none(),
      .params = std::make_shared<const std::string>(std::move(message))};
  auto report = co_await http::inspect_membership(port_.node);
  auto& members = report.members;
  std::erase_if(members, [](const auto& listed) { return listed.state != member_state::alive; });
  if (target == "*" && !method.result_item_type) co_return co_await query_all_members(request, spec, members);
  const auto member = value_or_fail(resolve_target(target, port_.node.shared->name, members));
  succeed_or_fail(check_serves(member, method));
  spec.node = member.id.node;
  proxied_call admin_call(request, protocol, std::move(spec), port_.config, draining_);
  co_await admin_call.run();
  if (dashboard_ != nullptr && method.info.name == "drain" && request.outcome().status == 200 &&
      !target.empty())
    dashboard_->record_drain(target);
}

}  // namespace troupe::gateway
