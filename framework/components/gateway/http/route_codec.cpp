#include "gateway/http/route_codec.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include <capnp/message.h>
#include <kj/debug.h>

#include <troupe/reflection/json.hpp>

#include "base/json_writer.hpp"
#include "base/strings.hpp"
#include "base/url.hpp"
#include "base/utf8.hpp"
#include "http/codec/uri.hpp"
#include "reflection/json_document.hpp"
#include "reflection/json_mapping.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::gateway {

namespace {

using reflection::named_field;

/// A parameter from the path, the query or a header. Only a list has several values.
struct bound_parameter {
  named_field field;
  std::vector<std::string> values;
};

/// Returns the JSON for the text of a value of `type`. Both JSON mappings accept numbers as strings.
std::string text_to_json(const std::string& text, capnp::Type type) {
  const bool is_enum = type.isEnum() || wire::is_proto_enum(type) ||
                       (wire::wrapped_value(type) && wire::wrapped_value(type)->getType().isEnum());
  const auto wrapped =
      type.isStruct() ? reflection::find_named_field(type.asStruct(), "value") : std::nullopt;
  const bool is_bool = (wrapped ? wrapped->path.back().getType() : type).isBool();
  if (is_bool && (text == "true" || text == "false")) return text;
  const auto number = is_enum ? strings::parse_number<std::int32_t>(text) : std::nullopt;
  return number ? std::to_string(*number) : json_string(text);
}

/// Returns a JSON object in which only the field with the dotted `name` is set, to `json`.
std::string nest_json(std::string_view name, std::string_view json) {
  std::string nested;
  std::size_t depth = 0;
  for (; !name.empty(); ++depth) nested += "{" + json_string(strings::take_until(name, '.')) + ":";
  return std::move(nested.append(json).append(depth, '}'));
}

std::string bound_to_json(const bound_parameter& bound) {
  const auto type = bound.field.path.back().getType();
  if (!type.isList()) return nest_json(bound.field.name, text_to_json(bound.values.front(), type));
  const auto element_to_json = [&](const std::string& text) {
    return text_to_json(text, type.asList().getElementType());
  };
  return nest_json(bound.field.name, json_array(bound.values, element_to_json));
}

capnp::DynamicValue::Reader read_named(capnp::DynamicStruct::Reader parent, const named_field& field) {
  for (std::size_t i = 0; i + 1 < field.path.size(); ++i)
    parent = parent.get(field.path[i]).as<capnp::DynamicStruct>();
  return parent.get(field.path.back());
}

/// Keeps the other fields of the structs on the way.
void write_named(capnp::DynamicStruct::Builder parent, const named_field& field,
                 const capnp::DynamicValue::Reader& value) {
  for (std::size_t i = 0; i + 1 < field.path.size(); ++i) {
    const auto step = field.path[i];
    parent = (parent.has(step) ? parent.get(step) : parent.init(step)).as<capnp::DynamicStruct>();
  }
  parent.set(field.path.back(), value);
}

/// Returns the JSON of a field that Protocol Buffers has left out, because it has its default value.
const char* omitted_json(capnp::StructSchema::Field field) {
  const auto type = field.getType();
  if (wire::is_optional(field) || reflection::is_union_member(field.getProto())) return "null";
  if (type.isList()) return "[]";
  if (type.isBool()) return "false";
  if (type.isText() || type.isData()) return R"("")";
  if (type.isInt64() || type.isUInt64()) return R"("0")";
  return type.isStruct() && !wire::is_proto_enum(type) ? "{}" : "0";
}

/// The JSON parser of Protocol Buffers skips an enum value that it does not know. Returns true if that has
/// happened to `bound`, whose field is `decoded`.
bool has_unknown_enum_name(const bound_parameter& bound, const capnp::DynamicValue::Reader& decoded) {
  const auto type = bound.field.path.back().getType();
  if (type.isList()) return decoded.as<capnp::DynamicList>().size() != bound.values.size();
  if (!wire::is_proto_enum(type) || strings::parse_number<std::int32_t>(bound.values.front())) return false;
  auto name = strings::to_lower(bound.values.front());
  std::erase(name, '_');
  const auto number = reflection::unwrap(decoded).as<std::int32_t>();
  // The schema's names lack the prefix that all values of the enum share.
  for (const auto value : type.asStruct().getFields())
    if (wire::proto_number(value) == number &&
        name.ends_with(strings::to_lower(wire::view_of(value.getProto().getName()))))
      return false;
  return number == 0;
}

/// Returns true if the fields are in different members of one union.
bool exclude_each_other(const named_field& first, const named_field& second) {
  const auto [one, other] = std::ranges::mismatch(first.path, second.path);
  return one != first.path.end() && other != second.path.end() &&
         reflection::is_union_member(one->getProto()) && reflection::is_union_member(other->getProto());
}

/// Returns the JSON of one `field` of the object `json`.
result<std::string> select_member(const std::string& json, capnp::StructSchema type,
                                  const named_field& field) {
  const auto object = nlohmann::json::parse(json, nullptr, false);
  if (!object.is_object()) return error{code::internal, "the results are not a JSON object"};
  for (const auto& [key, value] : object.items())
    if (const auto member = reflection::find_named_field(type, key); member && member->path == field.path)
      return value.dump();
  return std::string(omitted_json(field.path.back()));
}

class route_codec final : public message_codec {
 public:
  route_codec(std::shared_ptr<const method_route> route, codec_ptr json, std::vector<bound_parameter> bound,
              stream_format format)
      : route_(std::move(route)),
        rule_(route_->rule),
        json_(std::move(json)),
        bound_(std::move(bound)),
        format_(format) {}

  const reflection::method_view& method() const override { return *route_->method; }

  result<void> decode_params(std::string_view body, capnp::DynamicStruct::Builder params) const override {
    if (auto status = decode_body(body, params); !status) return status;
    for (const auto& bound : bound_) {
      capnp::MallocMessageBuilder scratch(64);
      const auto decoded = scratch.initRoot<capnp::DynamicStruct>(method().params);
      if (auto status = decode_part(bound_to_json(bound), decoded); !status) return status;
      const auto status = wire::catch_kj_errors("cannot set '" + bound.field.name + "'", [&] {
        const auto value = read_named(decoded.asReader(), bound.field);
        KJ_REQUIRE(!has_unknown_enum_name(bound, value), "its enum has no such value");
        write_named(params, bound.field, value);
      });
      if (!status) return error{code::invalid_argument, status.error().message};
    }
    return {};
  }

  result<bool> decode_item(std::string_view message, bool is_first,
                           capnp::AnyPointer::Builder item) const override {
    return json_->decode_item(message, is_first, item);
  }

  result<std::string> encode_results(capnp::AnyPointer::Reader results,
                                     std::size_t max_bytes) const override {
    if (rule_.raw_response) return encode_raw(results, method().results, *rule_.raw_response, max_bytes);
    auto json = json_->encode_results(results, max_bytes);
    if (!json || rule_.response.path.empty()) return json;
    return select_member(*json, method().results, rule_.response);
  }

  result<std::string> encode_item(capnp::AnyPointer::Reader item, std::size_t max_bytes) const override {
    if (rule_.raw_response) return encode_raw(item, *method().result_item_type, rule_.raw_item, max_bytes);
    auto json = json_->encode_item(item, max_bytes);
    return is_imported() ? to_stream_entry(format_, "", std::move(json)) : json;
  }

  std::vector<protobuf::error_message> encode_details(const call_error& failure) const override {
    return json_->encode_details(failure);
  }

 private:
  bool is_imported() const { return !method().proto_name.empty(); }

  /// Decodes JSON that need not have the key of a virtual actor.
  result<void> decode_part(std::string_view json, capnp::DynamicStruct::Builder params) const {
    if (is_imported()) return json_->decode_params(json, params);
    auto keyless = method();
    keyless.affinity.clear();
    return reflection::fill_params(keyless, json, params);
  }

  result<void> decode_body(std::string_view body, capnp::DynamicStruct::Builder params) const {
    std::string nested;
    auto json = body.empty() || rule_.raw_request ? "{}" : body;
    if (!body.empty() && !rule_.raw_request && !rule_.body->path.empty()) {
      // Text such as `1, "other": 2` would otherwise set further fields.
      if (const auto document = reflection::json_document::parse(body); !document) return document.error();
      json = nested = nest_json(rule_.body->name, body);
    }
    const bool has_key = std::ranges::any_of(bound_, [this](const auto& bound) {
      return bound.field.overlaps({"", method().affinity});
    });
    if (auto status = has_key ? decode_part(json, params) : json_->decode_params(json, params); !status)
      return status;
    if (rule_.raw_request && rule_.raw_request->data)
      write_named(params, *rule_.raw_request->data, wire::data_of(body));
    return {};
  }

  static result<std::string> encode_raw(capnp::AnyPointer::Reader message, capnp::Type type,
                                        const reflection::raw_body& fields, std::size_t max_bytes) {
    std::string_view content_type, bytes;
    const auto status = wire::catch_kj_errors("cannot read the response", [&] {
      if (type.isData()) return void(bytes = wire::bytes_of(message.getAs<capnp::Data>()));
      const auto reader = message.getAs<capnp::DynamicStruct>(type.asStruct());
      if (fields.data) bytes = wire::bytes_of(read_named(reader, *fields.data).as<capnp::Data>());
      if (fields.content_type)
        content_type = wire::view_of(read_named(reader, *fields.content_type).as<capnp::Text>());
    });
    if (!status) return error{code::data_loss, status.error().message};
    constexpr std::size_t max_content_type_bytes = 256;
    if (content_type.size() > max_content_type_bytes ||
        !std::ranges::all_of(content_type, [](char letter) { return letter >= ' ' && letter <= '~'; }))
      return error{code::internal,
                   "the response's content type must be at most 256 printable ASCII characters"};
    if (bytes.size() > max_bytes)
      return error{code::resource_exhausted,
                   "the response is too large for the gateway's memory; return a Stream(Data)"};
    return raw_message::encode(strings::trim(content_type), bytes);
  }

  const std::shared_ptr<const method_route> route_;
  const reflection::http_rule& rule_;
  const codec_ptr json_;
  const std::vector<bound_parameter> bound_;
  const stream_format format_;
};

// As with ?message=, ignoring a parameter could call the method without an argument that the client meant.
result<void> bind_query(const method_route& route, std::string_view target,
                        std::vector<bound_parameter>& bound) {
  auto query = http::parse_query(target);
  if (!query) return query.error();
  for (auto& parameter : *query) {
    const auto& name = parameter.first;
    auto& value = parameter.second;
    const auto refuse = [&](const std::string& problem) {
      return error{code::invalid_argument, "the query parameter " + json_string(name) + " " + problem};
    };
    auto field = reflection::find_named_field(route.method->params, name);
    if (!field) return refuse("is unknown; remove it");
    if (route.rule.binds(*field))
      return refuse("belongs in the path, a header or the body of " + route.rule.text);
    const auto type = field->path.back().getType();
    if (!reflection::has_text_form(type.isList() ? type.asList().getElementType() : type))
      return refuse("cannot be written as text; for a struct, set its fields, as in a.b=1");
    if (std::ranges::any_of(bound,
                            [&](const auto& other) { return exclude_each_other(other.field, *field); }))
      return refuse("excludes an earlier one; send only one member of a union");
    const auto earlier =
        std::ranges::find_if(bound, [&](const auto& other) { return other.field.overlaps(*field); });
    if (earlier == bound.end())
      bound.push_back({*std::move(field), {std::move(value)}});
    else if (type.isList() && earlier->field.path == field->path)
      earlier->values.push_back(std::move(value));
    else
      return refuse("is repeated; send it once");
  }
  return {};
}

}  // namespace

result<codec_ptr> make_route_codec(const route_match& match, const http::request_head& request,
                                   stream_format format) {
  const auto& [service, method, rule, is_refused] = *match.route;
  std::vector<bound_parameter> bound;
  if (const auto status = bind_query(*match.route, request.target, bound); !status) return status.error();
  for (const auto& [name, field] : rule.headers)
    if (request.headers.count(name) > 0) bound.push_back({field, {request.headers.get_combined(name)}});
  if (rule.raw_request && rule.raw_request->content_type)
    bound.push_back({*rule.raw_request->content_type, {std::string(request.headers.get("content-type"))}});
  // The path comes last, so that nothing overrides it.
  for (std::size_t i = 0; i < rule.variables.size(); ++i)
    bound.push_back({rule.variables[i], {percent_decode(match.variables[i]).value_or("")}});
  for (const auto& [field, values] : bound)
    if (!std::ranges::all_of(values, [](const auto& value) { return is_valid_utf8(value); }))
      return error{code::invalid_argument, "the parameter '" + field.name + "' is not valid UTF-8"};
  auto json = method->proto_name.empty() ? make_json_codec(service, *method, format)
                                         : make_protobuf_codec(service, *method, protobuf::encoding::json);
  if (!json) return json;
  return codec_ptr(std::make_shared<route_codec>(match.route, *std::move(json), std::move(bound), format));
}

}  // namespace troupe::gateway
