#include "gateway/http/openapi.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <nlohmann/json.hpp>

#include <capnp/schema.h>

#include <troupe/rpc/idempotency.hpp>

#include "reflection/schema_text.hpp"

namespace troupe::gateway {

namespace {

using json = nlohmann::ordered_json;

/// Converts Cap'n Proto types to JSON Schemas that match the gateway's JSON encoding. A struct becomes a
/// reference to a named component.
class schema_builder {
 public:
  json schema_of(capnp::Type type) {
    switch (type.which()) {
      case capnp::schema::Type::VOID:
        return {{"type", "null"}};
      case capnp::schema::Type::BOOL:
        return {{"type", "boolean"}};
      case capnp::schema::Type::INT8:
      case capnp::schema::Type::INT16:
      case capnp::schema::Type::INT32:
        return {{"type", "integer"}, {"format", "int32"}};
      case capnp::schema::Type::UINT8:
      case capnp::schema::Type::UINT16:
      case capnp::schema::Type::UINT32:
        return {{"type", "integer"}, {"minimum", 0}};
      case capnp::schema::Type::INT64:
      case capnp::schema::Type::UINT64:  // a JSON string in responses; a string or a number in requests
        return {{"type", {"string", "integer"}}, {"format", "int64"}};
      case capnp::schema::Type::FLOAT32:
      case capnp::schema::Type::FLOAT64:
        return {{"type", "number"}};
      case capnp::schema::Type::TEXT:
        return {{"type", "string"}};
      case capnp::schema::Type::DATA:
        return {{"type", "string"}, {"contentEncoding", "base64"}};
      case capnp::schema::Type::LIST:
        return {{"type", "array"}, {"items", schema_of(type.asList().getElementType())}};
      case capnp::schema::Type::ENUM:
        return enum_schema(type.asEnum());
      case capnp::schema::Type::STRUCT:
        return schema_of(type.asStruct());
      default:
        return json::object();
    }
  }
  json schema_of(capnp::StructSchema type) {
    const auto id = type.getProto().getId();
    auto entry = names_.find(id);
    if (entry == names_.end()) {
      entry = names_.emplace(id, unique_name(type)).first;
      pending_.push_back(type);
    }
    return {{"$ref", "#/components/schemas/" + entry->second}};
  }
  /// Returns the schemas of all referenced structs. Uses a queue instead of recursion, because a peer's
  /// schema may nest structs deeply enough to overflow the stack.
  json build_components() && {
    json components = json::object();
    for (; !pending_.empty(); pending_.pop_front())
      components[names_.at(pending_.front().getProto().getId())] = struct_schema(pending_.front());
    return components;
  }

 private:
  static json enum_schema(capnp::EnumSchema type) {
    json names = json::array();
    for (const auto enumerant : type.getEnumerants()) names.push_back(enumerant.getProto().getName().cStr());
    return {{"type", "string"}, {"enum", std::move(names)}};
  }
  json struct_schema(capnp::StructSchema type) {
    json fields = json::object();
    for (const auto field : type.getFields())
      if (!field.getType().isInterface() && !field.getType().isAnyPointer())
        fields[field.getProto().getName().cStr()] = schema_of(field.getType());
    return {{"type", "object"}, {"properties", std::move(fields)}};
  }
  /// Returns a unique component name. For example, "shop.capnp:Item" becomes "Item", or "Item_2" if that name
  /// is taken.
  std::string unique_name(capnp::StructSchema type) {
    std::string name = reflection::path_of(type);
    for (auto& character : name)
      if (character == '$') character = '.';
    const auto base_name = name;
    while (!last_suffix_.emplace(name, 1).second)
      name = base_name + "_" + std::to_string(++last_suffix_[base_name]);
    return name;
  }

  std::map<std::uint64_t, std::string> names_;
  // For each component name in use, the last numeric suffix given to a duplicate, as in "Item_2". "Error" is
  // reserved for the gateway's error format.
  std::map<std::string, int> last_suffix_{{"Error", 1}};
  std::deque<capnp::StructSchema> pending_;  // structs whose JSON Schema is not built yet
};

json make_content(const char* media_type, json schema) {
  return {{media_type, {{"schema", std::move(schema)}}}};
}

/// Returns the schema of a method's error responses. A typed error is one of the entries of `details`.
json error_schema(const reflection::method_view& method, schema_builder& builder) {
  json common = {{"$ref", "#/components/schemas/Error"}};
  if (!method.error_type) return common;
  json typed_entry = {{"type", "object"}, {"required", json::array({"type", "debug"})}};
  typed_entry["properties"]["type"] = {{"const", reflection::path_of(*method.error_type)}};
  typed_entry["properties"]["debug"] = builder.schema_of(*method.error_type);
  const json other_entry = {{"type", "object"}};
  json extension = {{"type", "object"}};
  extension["properties"]["details"] = {{"type", "array"}};
  extension["properties"]["details"]["items"]["anyOf"] = json::array({std::move(typed_entry), other_entry});
  return {{"allOf", json::array({std::move(common), std::move(extension)})}};
}

json describe_responses(const reflection::method_view& method, schema_builder& builder) {
  json success = {{"description", "The results of the method"}};
  if (method.result_item_type) {
    success["description"] = "A stream of result items";
    success["content"] = make_content("application/x-ndjson", builder.schema_of(*method.result_item_type));
    success["content"].update(make_content("text/event-stream", builder.schema_of(*method.result_item_type)));
  } else {
    success["content"] = make_content("application/json", builder.schema_of(method.results));
  }
  json failure = {{"description", "The call failed"}};
  failure["content"] = make_content("application/json", error_schema(method, builder));
  return {{"200", std::move(success)}, {"default", std::move(failure)}};
}

json describe_operations(const reflection::method_view& method, schema_builder& builder) {
  const auto id = method.info.service + "." + method.info.name;
  json tags = json::array({method.info.service});
  json post = {{"operationId", id}, {"tags", tags}};
  post["x-ordinal"] = method.info.ordinal;  // `troupe.Admin` identifies methods by ordinal
  post["x-interface-id"] = std::to_string(method.info.interface_id);
  post["requestBody"] = {{"required", true},
                         {"content", make_content("application/json", builder.schema_of(method.params))}};
  post["responses"] = describe_responses(method, builder);
  json operations = {{"post", std::move(post)}};
  if (method.info.traits.idempotency != rpc::idempotency::read_only) return operations;
  json message = {{"name", "message"}, {"in", "query"}};
  message["content"] = make_content("application/json", builder.schema_of(method.params));
  operations["get"] = {{"operationId", id + ".get"},
                       {"tags", std::move(tags)},
                       {"parameters", json::array({std::move(message)})}};
  operations["get"]["responses"] = operations["post"]["responses"];
  return operations;
}

}  // namespace

std::string generate_openapi(const std::vector<service_ptr>& services) {
  schema_builder builder;
  json paths = json::object();
  for (const auto& service : services)
    for (const auto& method : service->methods())
      if (!method.param_item_type)
        paths["/" + service->service() + "/" + method.info.name] = describe_operations(method, builder);
  json types = std::move(builder).build_components();
  types["Error"] = {{"type", "object"},
                    {"properties",
                     {{"code", {{"type", "string"}}},
                      {"message", {{"type", "string"}}},
                      {"details", {{"type", "array"}}}}}};
  json document = {{"openapi", "3.1.0"}, {"info", {{"title", "Services of this cluster"}, {"version", "1"}}}};
  document["paths"] = std::move(paths);
  document["components"] = {{"schemas", std::move(types)}};
  return document.dump(2);
}

}  // namespace troupe::gateway
