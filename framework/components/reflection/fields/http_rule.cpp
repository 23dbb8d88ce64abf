#include "reflection/fields/http_rule.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/name_validation.hpp"
#include "base/strings.hpp"
#include "wire/annotations.hpp"
#include "wire/schemas/type_properties.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

using schema_field = capnp::StructSchema::Field;

constexpr std::size_t max_rules_per_method = 32;
constexpr std::size_t max_name_depth = 16;

/// Makes a name in snake case equal to its camel case.
std::string without_spelling(std::string_view name) {
  auto letters = strings::to_lower(name);
  std::erase(letters, '_');
  return letters;
}

/// Appends the field `name` of `type` to `path`, after its oneof if it has one.
bool append_named_field(capnp::StructSchema type, std::string_view name, std::vector<schema_field>& path) {
  const bool is_imported = wire::is_proto_message(type);
  const auto has_name = [&](schema_field field) {
    const auto own = wire::view_of(field.getProto().getName());
    return own == name || json_name(field.getProto()) == name ||
           (is_imported && without_spelling(own) == without_spelling(name));
  };
  for (const auto field : wire::visible_fields(type)) {
    if (!is_imported || !field.getProto().isGroup()) {
      if (has_name(field)) return path.push_back(field), true;
      continue;
    }
    for (const auto member : wire::visible_fields(field.getType().asStruct()))
      if (has_name(member) && !member.getType().isVoid())
        return path.insert(path.end(), {field, member}), true;
  }
  return false;
}

bool is_http_body_message(capnp::Type type) {
  return type.isStruct() && wire::text_annotation(type.asStruct().getProto().getAnnotations(),
                                                  wire::proto_name_annotation.id) == "google.api.HttpBody";
}

/// A mistake in a rule.
struct invalid_rule {
  std::string problem;
};

named_field require_field(capnp::StructSchema type, std::string_view name, const char* kind) {
  if (auto found = find_named_field(type, name)) return *std::move(found);
  throw invalid_rule{"the method has no " + std::string(kind) + " '" + std::string(name) + "'"};
}

/// Returns the fields of a `google.api.HttpBody`, which is the field `name` of `type`, or `type` itself.
raw_body http_body_fields(capnp::StructSchema type, const std::string& name) {
  const auto prefix = name.empty() ? "" : name + ".";
  raw_body fields{require_field(type, prefix + "data", "field"),
                  require_field(type, prefix + "content_type", "field")};
  if (!fields.data->path.back().getType().isData() || !fields.content_type->path.back().getType().isText())
    throw invalid_rule{"its google.api.HttpBody differs from Google's"};
  return fields;
}

/// Returns the fields of `type` that have `$Troupe.header`.
std::vector<http_rule::header> header_fields(capnp::StructSchema type) {
  constexpr std::array<std::string_view, 3> credentials = {"authorization", "cookie", "proxy-authorization"};
  std::vector<http_rule::header> headers;
  for (const auto field : wire::visible_fields(type)) {
    const auto header = wire::text_annotation(field.getProto().getAnnotations(), wire::header_annotation.id);
    if (!header) continue;
    const auto name = strings::to_lower(*header), field_name = wire::text_of(field.getProto().getName());
    if (!field.getType().isText())
      throw invalid_rule{"'" + field_name + "' has $Troupe.header, so it must be Text"};
    if (name.empty() || !std::ranges::all_of(name, is_name_character))
      throw invalid_rule{"'" + name + "' is not the name of a header"};
    if (std::ranges::count(credentials, name) > 0)
      throw invalid_rule{"the header " + name +
                         " is for the gateway's authentication; read ctx.user() instead"};
    headers.push_back({name, {field_name, {field}}});
  }
  return headers;
}

std::optional<schema_field> find_stream_field(capnp::StructSchema type) {
  for (const auto field : type.getFields())
    if (wire::item_type(field)) return field;
  return std::nullopt;
}

/// Returns the only field of `type` that is neither a header, an error nor one of `taken`, if it is Data.
std::optional<named_field> find_only_data(capnp::StructSchema type, const std::vector<named_field>& taken) {
  std::vector<named_field> rest;
  for (const auto field : wire::visible_fields(type)) {
    named_field named{wire::text_of(field.getProto().getName()), {field}};
    if (!wire::error_type(field) &&
        !wire::find_annotation(field.getProto().getAnnotations(), wire::header_annotation.id) &&
        std::ranges::none_of(taken, [&](const auto& other) { return other.overlaps(named); }))
      rest.push_back(std::move(named));
  }
  if (rest.size() != 1) return std::nullopt;
  const auto field = rest.front().path.front();
  return wire::item_type(field).value_or(field.getType()).isData() ? std::optional(rest.front())
                                                                   : std::nullopt;
}

void read_variables(http_rule& rule, capnp::StructSchema params) {
  for (const auto& variable : rule.path.variables) {
    auto field = require_field(params, variable.name, "parameter");
    if (!has_text_form(field.path.back().getType()))
      throw invalid_rule{"'" + variable.name +
                         "' is in the path, so it must be a number, Text, Data, a Bool or an enum"};
    if (rule.binds(field)) throw invalid_rule{"'" + variable.name + "' is set twice; remove one of its uses"};
    rule.variables.push_back(std::move(field));
  }
}

/// `name` is the value of the rule's option "body", if it has one.
void read_request_body(http_rule& rule, capnp::StructSchema params, std::optional<std::string> name) {
  const bool is_imported = wire::is_proto_message(params);
  if (!name && (rule.verb == "GET" || rule.verb == "DELETE")) name = "";
  if (const auto data = find_only_data(params, rule.variables); !name)
    name = data && !is_imported ? data->name : "*";
  if (!name->empty() && rule.verb == "GET") throw invalid_rule{"a GET request has no body; use POST"};
  if (!name->empty()) rule.body = *name == "*" ? named_field() : require_field(params, *name, "parameter");
  if (const auto stream = find_stream_field(params)) {
    if (!rule.body || rule.body->path != std::vector{*stream} || !wire::item_type(*stream)->isData())
      throw invalid_rule{"a request stream must be a Stream(Data), and must be the body; write body=NAME"};
    rule.raw_request = raw_body();
  }
  if (!rule.body || rule.raw_request) return;
  const auto type = rule.body->path.empty() ? capnp::Type(params) : rule.body->path.back().getType();
  if (is_http_body_message(type)) rule.raw_request = http_body_fields(params, rule.body->name);
  if (type.isData() && !is_imported) rule.raw_request = raw_body{rule.body, std::nullopt};
}

void read_raw_stream(http_rule& rule, capnp::Type item, bool is_whole_response) {
  if (is_http_body_message(item))
    rule.raw_item = http_body_fields(item.asStruct(), "");
  else if (!item.isData() || !is_whole_response)
    return;
  rule.raw_response = raw_body();
}

/// `name` is the value of the rule's option "response", or empty.
void read_response_body(http_rule& rule, capnp::StructSchema results, std::string name) {
  const bool is_imported = wire::is_proto_message(results);
  if (const auto data = find_only_data(results, {}); name.empty() && data && !is_imported) name = data->name;
  if (!name.empty()) rule.response = require_field(results, name, "result");
  if (const auto stream = find_stream_field(results)) {
    if (!name.empty() && rule.response.path.front() != *stream)
      throw invalid_rule{"the method returns a stream, so that must be the response"};
    read_raw_stream(rule, *wire::item_type(*stream), !name.empty());
    rule.response = {};
  } else if (const auto type = name.empty() ? capnp::Type(results) : rule.response.path.back().getType();
             is_http_body_message(type)) {
    rule.raw_response = http_body_fields(results, name);
  } else if (type.isData() && !is_imported) {
    rule.raw_response = raw_body{rule.response, std::nullopt};
  } else if (name.find('.') != std::string::npos) {
    throw invalid_rule{"the response must be one of the method's own results, not a field inside one"};
  }
  for (auto& header : header_fields(results)) {
    if (header.name != "content-type" || !rule.raw_response)
      throw invalid_rule{
          "a result can only be the content-type of a response that is Data; use ctx.add_header()"};
    rule.raw_response->content_type = std::move(header.field);
  }
}

http_rule read_http_rule(std::string_view text, capnp::InterfaceSchema::Method method) {
  constexpr std::array<std::string_view, 5> verbs = {"GET", "POST", "PUT", "PATCH", "DELETE"};
  const auto verb = strings::take_until(text, ' '), path = strings::take_until(text, ' ');
  if (std::ranges::count(verbs, verb) == 0)
    throw invalid_rule{"start it with GET, POST, PUT, PATCH or DELETE, and a space"};
  auto parsed = path_template::parse(path);
  if (!parsed) throw invalid_rule{parsed.error().message};
  http_rule rule{std::string(verb) + " " + std::string(path), std::string(verb), *std::move(parsed)};
  std::optional<std::string> body;
  std::string response;
  while (!text.empty()) {
    const auto option = strings::take_until(text, ' ');
    if (option.starts_with("body="))
      body = option.substr(5);
    else if (option.starts_with("response="))
      response = option.substr(9);
    else if (!option.empty())
      throw invalid_rule{"unknown option '" + std::string(option) + "'; write body=NAME or response=NAME"};
  }
  rule.headers = header_fields(method.getParamType());
  read_variables(rule, method.getParamType());
  read_request_body(rule, method.getParamType(), body);
  read_response_body(rule, method.getResultType(), response);
  if (find_stream_field(method.getParamType()) && find_stream_field(method.getResultType()))
    throw invalid_rule{"a bidirectional stream cannot have a route; call it with gRPC or Connect"};
  return rule;
}

}  // namespace

bool named_field::overlaps(const named_field& other) const {
  const auto [own_end, other_end] = std::ranges::mismatch(path, other.path);
  return own_end == path.end() || other_end == other.path.end();
}

std::optional<named_field> find_named_field(capnp::StructSchema type, std::string_view name) {
  named_field found{std::string(name), {}};
  if (name.ends_with('.')) return std::nullopt;
  while (found.path.size() < max_name_depth &&
         append_named_field(type, strings::take_until(name, '.'), found.path)) {
    if (name.empty()) return found;
    const auto inner = found.path.back().getType();
    if (!inner.isStruct() || wire::wrapped_value(inner) || wire::map_of(inner)) break;
    type = inner.asStruct();
  }
  return std::nullopt;
}

bool has_text_form(capnp::Type type) {
  if (!type.isStruct())
    return !type.isVoid() && !type.isList() && !type.isInterface() && !type.isAnyPointer();
  const auto proto_name =
      wire::text_annotation(type.asStruct().getProto().getAnnotations(), wire::proto_name_annotation.id);
  return wire::wrapped_value(type) || (proto_name && proto_name->starts_with("google.protobuf."));
}

bool http_rule::binds(const named_field& field) const {
  return (body && body->overlaps(field)) ||
         std::ranges::any_of(variables, [&](const auto& variable) { return variable.overlaps(field); }) ||
         std::ranges::any_of(headers, [&](const auto& bound) { return bound.field.overlaps(field); });
}

std::vector<result<http_rule>> read_http_rules(capnp::InterfaceSchema::Method method, route_source source) {
  const auto own = method.getProto().getAnnotations();
  const bool is_declared = source == route_source::declared;
  auto rest =
      wire::text_annotation(own, (is_declared ? wire::http_annotation : wire::proto_http_annotation).id);
  if (!rest) return {};
  const auto traits =
      wire::read_traits(method.getContainingInterface().getProto().getAnnotations(), own).traits;
  std::vector<result<http_rule>> rules;
  do {
    const auto text = strings::trim(strings::take_until(*rest, ','));
    try {
      if (rules.size() == max_rules_per_method) throw invalid_rule{"the method has too many routes"};
      auto rule = read_http_rule(text, method);
      // Browsers and caches repeat a GET request, and another site can make a browser send one.
      if (rule.verb == "GET" && is_declared && traits.idempotency != rpc::idempotency::read_only)
        throw invalid_rule{"GET needs $Troupe.idempotency(readOnly); add that, or use POST"};
      rules.emplace_back(std::move(rule));
    } catch (const invalid_rule& mistake) {
      rules.emplace_back(
          error{code::invalid_argument, "invalid route '" + std::string(text) + "': " + mistake.problem});
    }
  } while (!rest->empty() && rules.size() <= max_rules_per_method);
  return rules;
}

}  // namespace troupe::reflection
