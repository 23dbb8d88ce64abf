#include "gateway/http/openapi.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <troupe/method_traits.hpp>

#include "base/strings.hpp"
#include "gateway/http/openapi_schemas.hpp"
#include "http/port/error_body.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"

namespace troupe::gateway {

namespace {

/// Builds one OpenAPI document.
class openapi_writer {
 public:
  using json = openapi_schemas::json;

  json write(const std::vector<const reflection::method_view*>& methods, const openapi_options& options,
             const route_table* routes) && {
    for (const auto* method : methods) {
      schemas_.add_request_type(method->params);
      if (method->param_item_type) schemas_.add_request_type(*method->param_item_type);
    }
    for (const auto* method : methods) add_method(*method);
    if (routes != nullptr)
      for (const auto& route : routes->routes())
        if (!route->is_refused && std::ranges::count(methods, route->method) > 0)
          add_route(*route->method, route->rule);
    json document = {{"openapi", "3.1.0"},
                     {"info", {{"title", "Services of this cluster"}, {"version", "1"}}}};
    if (!options.path_prefix.empty()) document["servers"] = json::array({json{{"url", options.path_prefix}}});
    document["paths"] = std::move(paths_);
    document["components"]["schemas"] = std::move(schemas_).build_components();
    add_security(options, document);
    return document;
  }

 private:
  void add_method(const reflection::method_view& method) {
    const auto id = method.info.service + "." + method.info.name;
    const auto tags = json::array({method.info.service});
    const auto params = content_of("application/json", schemas_.schema_of(method.params));
    const auto query = json::array({json{{"name", "message"}, {"in", "query"}, {"content", params}}});
    const auto responses = describe_responses(method);

    json post = {{"operationId", id}, {"tags", tags}};
    post["x-ordinal"] = method.info.ordinal;  // `troupe.Admin` identifies methods by ordinal
    post["x-interface-id"] = std::to_string(method.info.interface_id);
    if (method.param_item_type) post["parameters"] = query;
    post["requestBody"] = method.param_item_type ? describe_upload(*method.param_item_type)
                                                 : json{{"required", true}, {"content", params}};
    post["responses"] = responses;

    auto& operations = paths_["/" + method.info.service + "/" + method.info.name];
    operations["post"] = std::move(post);
    if (method.is_read_only && !method.param_item_type)
      operations["get"] = {
          {"operationId", id + "_get"}, {"tags", tags}, {"parameters", query}, {"responses", responses}};
    if (method.allows_anonymous)
      for (auto& operation : operations) operation["security"] = json::array();
  }

  static json content_of(const char* media_type, json schema) {
    json content;
    content[media_type]["schema"] = std::move(schema);
    return content;
  }

  static json with_description(json schema, const char* description) {
    schema["description"] = description;
    return schema;
  }

  // --- Requests and responses ----------------------------------------------------------------------------

  json describe_upload(capnp::Type item_type) {
    if (item_type.isData())
      return {{"description", "The bytes of the stream"},
              {"content", {{"application/octet-stream", json::object()}}}};
    return {{"description", "The items of the stream, one per line. The schema describes one line."},
            {"content", content_of("application/x-ndjson", schemas_.schema_of(item_type))}};
  }

  json describe_responses(const reflection::method_view& method) {
    json responses;
    if (method.result_item_type)
      responses["200"] = describe_stream(method);
    else
      responses["200"] = {{"description", "The results of the method"},
                          {"content", content_of("application/json", schemas_.schema_of(method.results))}};
    responses["default"] = {{"description", "The call failed"},
                            {"content", content_of("application/json", error_schema(method))}};
    return responses;
  }

  /// OpenAPI 3.1 has no notation for a sequence of values, so each schema describes one of them.
  json describe_stream(const reflection::method_view& method) {
    auto lines = json::array({with_description(schemas_.schema_of(*method.result_item_type), "An item")});
    if (method.has_result_values())
      lines.push_back(with_description(schemas_.schema_of(method.results),
                                       "The other results, which come first. The event is named head."));
    auto events = lines;
    json error_line = {{"description", "The last line of a stream that fails"},
                       {"type", "object"},
                       {"required", json::array({"error"})}};
    error_line["properties"]["error"] = error_schema(method);
    lines.push_back(std::move(error_line));
    events.push_back(
        with_description(error_schema(method), "The event error, which ends a stream that fails"));
    events.push_back(
        {{"description", "The event end, which ends a complete stream"}, {"const", json::object()}});

    auto content = content_of("application/x-ndjson", {{"anyOf", std::move(lines)}});
    content.update(content_of("text/event-stream", {{"anyOf", std::move(events)}}));
    std::string description =
        "A stream. The schema describes one line that is not empty, or the data of one event.";
    if (method.resume_fields)
      description += " To resume it, send the last event's id in the header Last-Event-ID.";
    return {{"description", description}, {"content", std::move(content)}};
  }

  // --- Routes --------------------------------------------------------------------------------------------

  void add_route(const reflection::method_view& method, const reflection::http_rule& rule) {
    const auto id = method.info.service + "." + method.info.name;
    json operation = {{"operationId", id + "_route" + std::to_string(++route_counts_[id])},
                      {"tags", json::array({method.info.service})}};
    auto parameters = json::array();
    const auto path = describe_path(rule, parameters);
    for (const auto& [name, field] : rule.headers)
      parameters.push_back({{"name", name}, {"in", "header"}, {"schema", {{"type", "string"}}}});
    for (const auto field : wire::visible_fields(method.params)) {
      const auto type = field.getType();
      if (!rule.binds({"", {field}}) &&
          reflection::has_text_form(type.isList() ? type.asList().getElementType() : type))
        parameters.push_back({{"name", reflection::json_name(field.getProto())},
                              {"in", "query"},
                              {"schema", route_schema(method, type)}});
    }
    operation["parameters"] = std::move(parameters);
    if (rule.body)
      operation["requestBody"]["content"] =
          route_content(method, method.params, *rule.body, rule.raw_request.has_value());
    operation["responses"] = describe_responses(method);
    if (rule.raw_response || !method.result_item_type)
      operation["responses"]["200"] = {
          {"description", "The response of the method"},
          {"content", route_content(method, method.results, rule.response, rule.raw_response.has_value())}};
    if (method.allows_anonymous) operation["security"] = json::array();
    paths_[path][strings::to_lower(rule.verb)] = std::move(operation);
  }

  /// Returns the path with one parameter for each wildcard, and adds those to `parameters`.
  static std::string describe_path(const reflection::http_rule& rule, json& parameters) {
    std::string path;
    std::map<std::string, int> uses;
    for (std::size_t i = 0; i < rule.path.segments.size(); ++i) {
      auto segment = rule.path.segments[i];
      if (segment.starts_with('*')) {
        std::string name = "segment";
        for (const auto& variable : rule.path.variables)
          if (variable.first_segment <= i && i < variable.end_segment) name = variable.name;
        if (const int use = ++uses[name]; use > 1) name += std::to_string(use);
        parameters.push_back(
            {{"name", name}, {"in", "path"}, {"required", true}, {"schema", {{"type", "string"}}}});
        segment = "{" + name + "}";
      }
      path += "/" + segment;
    }
    return path + rule.path.action;
  }

  json route_content(const reflection::method_view& method, capnp::StructSchema message,
                     const reflection::named_field& field, bool is_raw) {
    if (is_raw) return {{"*/*", json::object()}};
    return content_of("application/json",
                      route_schema(method, field.path.empty() ? message : field.path.back().getType()));
  }

  /// The components describe Troupe's JSON, which the routes of an imported method do not use.
  json route_schema(const reflection::method_view& method, capnp::Type type) {
    if (method.proto_name.empty()) return schemas_.schema_of(type);
    return {{"description", reflection::type_name(type) + ", in the JSON mapping of Protocol Buffers"}};
  }

  // --- Errors --------------------------------------------------------------------------------------------

  /// Returns the schema of an entry in an error's `details`.
  static json detail_schema(const std::string& type_name, json debug) {
    json schema = {{"type", "object"}, {"required", json::array({"type", "value", "debug"})}};
    schema["properties"]["type"] = {{"type", "string"}, {"const", type_name}};
    schema["properties"]["value"] = {{"type", "string"}};
    schema["properties"]["debug"] = std::move(debug);
    return schema;
  }

  /// Returns the schema of an error whose `details` match `detail`.
  json error_with_details(json detail) {
    auto codes = json::array();
    for (auto number = 1; number <= static_cast<int>(code::unauthenticated); ++number)
      codes.push_back(http::connect_code_name(static_cast<code>(number)));
    json schema = {{"type", "object"}, {"required", json::array({"code", "message"})}};
    schema["properties"]["code"] = schemas_.add_builtin("ErrorCode", {{"type", "string"}, {"enum", codes}});
    schema["properties"]["message"] = {{"type", "string"}};
    schema["properties"]["details"] = {{"type", "array"}, {"items", std::move(detail)}};
    return schema;
  }

  json attempts_detail() {
    const json text = {{"type", "string"}};
    json attempt = {{"type", "object"}};
    attempt["properties"] = {{"node", text}, {"elapsedMicros", {{"type", "integer"}}}, {"outcome", text}};
    json debug = {{"type", "object"}};
    debug["properties"] = {{"call", text},
                           {"target", text},
                           {"attempts", {{"type", "array"}, {"items", std::move(attempt)}}},
                           {"mayHaveExecuted", {{"type", "boolean"}}},
                           {"hint", text}};
    return schemas_.add_builtin("Attempts", detail_schema("troupe.Attempts", std::move(debug)));
  }

  json error_schema(const reflection::method_view& method) {
    if (!method.error_type) return schemas_.add_builtin("Error", error_with_details(attempts_detail()));
    auto typed_detail =
        detail_schema(reflection::path_of(*method.error_type), schemas_.schema_of(*method.error_type));
    return error_with_details({{"oneOf", json::array({attempts_detail(), std::move(typed_detail)})}});
  }

  // --- Authentication ------------------------------------------------------------------------------------

  static void add_security(const openapi_options& options, json& document) {
    auto schemes = json::object();
    auto common = json::object();  // A request must satisfy all schemes of one of the `alternatives`.
    auto alternatives = json::array();
    if (options.requires_client_certificate) {
      schemes["clientCertificate"] = {{"type", "mutualTLS"}};
      common["clientCertificate"] = json::array();
    }
    const auto add_alternative = [&](const char* name, json scheme) {
      schemes[name] = std::move(scheme);
      alternatives.push_back(common);
      alternatives.back()[name] = json::array();
    };
    if (options.accepts_bearer_token)
      add_alternative("bearerToken", {{"type", "http"}, {"scheme", "bearer"}});
    if (!options.cookie.empty())
      add_alternative("cookie", {{"type", "apiKey"}, {"in", "cookie"}, {"name", options.cookie}});
    if (schemes.empty()) return;
    // A certificate identifies the client even without a token.
    if (options.allows_anonymous || options.requires_client_certificate) alternatives.push_back(common);
    document["components"]["securitySchemes"] = std::move(schemes);
    document["security"] = std::move(alternatives);
  }

  openapi_schemas schemas_;
  json paths_ = json::object();
  std::map<std::string, int> route_counts_;  // by method
};

}  // namespace

std::string generate_openapi(const std::vector<service_ptr>& services, const openapi_options& options,
                             const route_table* routes) {
  std::vector<const reflection::method_view*> methods;
  for (const auto& service : services)
    for (const auto& method : service->methods())
      // If a method has the name of an inherited one, a request reaches only one of the two.
      if (service->find(method.info.name) == &method && !(method.param_item_type && method.result_item_type))
        methods.push_back(&method);
  constexpr int indent = 2;
  return openapi_writer()
      .write(methods, options, routes)
      .dump(indent, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace troupe::gateway
