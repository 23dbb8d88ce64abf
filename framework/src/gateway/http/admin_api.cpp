#include "gateway/http/admin_api.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include <kj/compat/url.h>

#include <troupe/admin.capnp.h>
#include <troupe/base/principal.hpp>
#include <troupe/reflection/json.hpp>

#include "base/glob.hpp"
#include "base/json_writer.hpp"
#include "gateway/http/response_stream_writer.hpp"
#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

namespace {

constexpr duration admin_call_timeout = std::chrono::seconds(1);

// The `troupe.Admin` methods that are available over HTTP. They are listed explicitly, so that a new method
// is not exposed by accident.
constexpr std::array<std::string_view, 10> read_only_methods = {
    "node",  "members",     "services", "explain", "connections",
    "calls", "explainCall", "events",   "trace",   "watch"};
constexpr std::array<std::string_view, 3> command_methods = {"drain", "policy", "fault"};

error unknown_endpoint_error(const std::string& name, std::span<const std::string_view> allowed_methods) {
  std::string names;
  for (const auto method : allowed_methods) names.append(names.empty() ? "" : ", ").append(method);
  return {code::not_found,
          "unknown endpoint /api/" + name + "; the endpoints for this HTTP method are " + names};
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

admin_api::admin_api(const node_interface& node, kj::Timer& timer, shutdown_signal& shutdown)
    : node_(node),
      timer_(timer),
      shutdown_(shutdown),
      admin_interface_(std::make_shared<reflection::interface_view>(
          reflection::interface_view::load("troupe.Admin", capnp::Schema::from<admin::Admin>()).value())) {}

kj::Maybe<kj::Promise<void>> admin_api::try_handle(kj::HttpMethod verb, kj::StringPtr url,
                                                   const std::string& principal,
                                                   request::stream_format format, const responder& output) {
  if (!url.startsWith("/api/")) return nullptr;
  const bool is_read = verb == kj::HttpMethod::GET || verb == kj::HttpMethod::HEAD;
  if (!is_read && verb != kj::HttpMethod::POST)
    return output.send(
        error_reply(405, {code::unimplemented,
                          "unsupported HTTP method; under /api, use GET for queries and POST for commands"}));
  // Requiring credentials prevents cross-site request forgery: any web page can send a POST, but not with an
  // Authorization header.
  if (!is_read && principal == principal_kind::anonymous)
    return output.send(error_reply(
        403, {code::permission_denied,
              "a POST to /api needs credentials; send a token from the file given by gateway.tokens"}));
  auto parsed = is_read ? parse_url(url, read_only_methods) : parse_url(url, command_methods);
  if (!parsed) return output.send(error_reply(parsed.error()));
  using node_list = std::vector<named_node>;
  (*parsed)->principal = principal;
  return from_callback<node_list>([this](auto on_done) { node_.list_members(std::move(on_done)); })
      .then([this, output, format, query = *std::move(parsed)](const std::shared_ptr<node_list>& members) {
        return dispatch(query, *members, format, output);
      });
}

result<admin_api::admin_request_ptr> admin_api::parse_url(
    kj::StringPtr url, std::span<const std::string_view> allowed_methods) const {
  auto parsed = kj::Url::tryParse(url, kj::Url::HTTP_REQUEST);
  KJ_IF_MAYBE (parsed_url, parsed) {
    const std::string name = parsed_url->path.size() == 2 ? parsed_url->path[1].cStr() : "";
    if (std::find(allowed_methods.begin(), allowed_methods.end(), name) == allowed_methods.end())
      return unknown_endpoint_error(name, allowed_methods);
    auto query = std::make_shared<admin_request>();
    query->method = admin_interface_->find(name);
    std::string message = "{}";
    for (const auto& parameter : parsed_url->query) {
      if (parameter.name == "node") query->node = parameter.value.cStr();
      if (parameter.name == "message") message = parameter.value.cStr();
    }
    query->params = query->message.initRoot<capnp::DynamicStruct>(query->method->params);
    if (auto filled = reflection::fill_params(*query->method, message, query->params); !filled)
      return filled.error();
    return query;
  }
  return error{code::invalid_argument, "malformed request URL; percent-encode the query parameters"};
}

kj::Promise<void> admin_api::dispatch(const admin_request_ptr& query, const std::vector<named_node>& members,
                                      request::stream_format format, const responder& output) {
  if (query->node == "*" && !query->method->result_item_type)
    return call_all_nodes(query, members).then([output](const reply& response) {
      return output.send(response);
    });
  const auto target = resolve_target(*query, members);
  if (!target) return output.send(error_reply(target.error()));
  if (query->method->result_item_type) return stream_from_node(query, *target, format, output);
  return call_node(query, *target).then([output](const reply& response) { return output.send(response); });
}

result<node_id> admin_api::resolve_target(const admin_request& query,
                                          const std::vector<named_node>& members) const {
  const auto& name = query.node.empty() ? node_.name : query.node;
  const auto found =
      std::find_if(members.begin(), members.end(), [&](const auto& member) { return member.name == name; });
  if (found != members.end()) return found->id;
  if (!query.node.empty())
    return error{code::not_found, "no live node is named '" + name + "'; see /api/members"};
  if (members.empty()) return error{code::unavailable, "this gateway knows of no live member of its cluster"};
  return members.front().id;  // the gateway's own node is not a member, so use any member
}

kj::Promise<reply> admin_api::call_node(const admin_request_ptr& query, node_id target) {
  using raw_response = troupe::response<capnp::AnyPointer>;
  return from_callback<raw_response>([&](auto on_done) {
           node_.cluster_client.on_behalf_of(query->principal)
               .start(*query->method, query->params.asReader())
               .to_node(target)
               .timeout(admin_call_timeout)
               .then(std::move(on_done));
         })
      .then([query](const std::shared_ptr<raw_response>& response) {
        return encode_reply(*response, query->method->results, error_filter::none());
      });
}

kj::Promise<reply> admin_api::call_all_nodes(const admin_request_ptr& query,
                                             const std::vector<named_node>& members) {
  auto calls = kj::heapArrayBuilder<kj::Promise<std::string>>(members.size());
  for (const auto& member : members)
    calls.add(call_node(query, member.id).then([name = json_string(member.name)](const reply& response) {
      return name + ": " + (response.status == 200 ? response.body : R"({"error": )" + response.body + "}");
    }));
  return kj::joinPromises(calls.finish()).then([](const kj::Array<std::string>& entries) {
    std::string json;
    for (const auto& entry : entries) json.append(json.empty() ? "{" : ",\n").append(entry);
    return reply{200, json.empty() ? "{}" : json + "}"};
  });
}

kj::Promise<void> admin_api::stream_from_node(const admin_request_ptr& query, node_id target,
                                              request::stream_format format, const responder& output) {
  auto memory = std::make_shared<stream_memory>(output.memory(), query->method->resume_fields.has_value());
  auto started = from_callback<response_stream_writer::stream>([&](auto on_done) {
    node_.cluster_client.on_behalf_of(query->principal)
        .start_stream(*query->method, query->params.asReader(), memory->admission())
        .to_node(target)
        .then(std::move(on_done));
  });
  return started.then([this, query, format, output, memory = std::move(memory)](
                          std::shared_ptr<response_stream_writer::stream> items) mutable {
    return response_stream_writer::respond(output, std::move(items), std::move(memory), *query->method,
                                           format, error_filter::none(), timer_, shutdown_)
        .attach(query);
  });
}

}  // namespace troupe::gateway
