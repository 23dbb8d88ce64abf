#include "gateway/http/openapi.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <nlohmann/json.hpp>

#include <capnp/schema.h>

#include <troupe/rpc/idempotency.hpp>

namespace troupe::gateway {

namespace {

using json = nlohmann::ordered_json;

/// Describes types as troupe/reflection/json.hpp writes and reads them.
class schemas {
 public:
  json of(capnp::Type type) {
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
      case capnp::schema::Type::UINT64:  // answers have a text
        return {{"type", {"string", "integer"}}, {"format", "int64"}};
      case capnp::schema::Type::FLOAT32:
      case capnp::schema::Type::FLOAT64:
        return {{"type", "number"}};
      case capnp::schema::Type::TEXT:
        return {{"type", "string"}};
      case capnp::schema::Type::DATA:
        return {{"type", "string"}, {"contentEncoding", "base64"}};
      case capnp::schema::Type::LIST:
        return {{"type", "array"}, {"items", of(type.asList().getElementType())}};
      case capnp::schema::Type::ENUM:
        return names_of(type.asEnum());
      case capnp::schema::Type::STRUCT:
        return of(type.asStruct());
      default:
        return json::object();
    }
  }
  json of(capnp::StructSchema type) {
    const auto id = type.getProto().getId();
    auto known = names_.find(id);
    if (known == names_.end()) {
      known = names_.emplace(id, name_for(type)).first;
      pending_.push_back(type);
    }
    return {{"$ref", "#/components/schemas/" + known->second}};
  }
  /// Uses a queue, because a chain of structs from a peer's schema can be too long for recursion.
  json described() && {
    json components = json::object();
    for (; !pending_.empty(); pending_.pop_front())
      components[names_.at(pending_.front().getProto().getId())] = fields_of(pending_.front());
    return components;
  }

 private:
  static json names_of(capnp::EnumSchema type) {
    json names = json::array();
    for (const auto each : type.getEnumerants()) names.push_back(each.getProto().getName().cStr());
    return {{"type", "string"}, {"enum", std::move(names)}};
  }
  json fields_of(capnp::StructSchema type) {
    json fields = json::object();
    for (const auto each : type.getFields())
      if (!each.getType().isInterface() && !each.getType().isAnyPointer())
        fields[each.getProto().getName().cStr()] = of(each.getType());
    return {{"type", "object"}, {"properties", std::move(fields)}};
  }
  /// "shop.capnp:Item" is Item, and what another one already has gets a number.
  std::string name_for(capnp::StructSchema type) {
    std::string name = type.getProto().getDisplayName().cStr();
    name.erase(0, name.rfind(':') + 1);
    for (auto& each : name)
      if (each == '$') each = '.';
    const auto wanted = name;
    while (!last_suffix_.emplace(name, 1).second)
      name = wanted + "_" + std::to_string(++last_suffix_[wanted]);
    return name;
  }

  std::map<std::uint64_t, std::string> names_;
  std::map<std::string, int> last_suffix_;   // by each name in use
  std::deque<capnp::StructSchema> pending_;  // referenced, but not described yet
};

json content(const char* type, json schema) { return {{type, {{"schema", std::move(schema)}}}}; }

json answers_of(const reflection::method_view& method, schemas& known) {
  json answer = {{"description", "The results"}};
  if (method.result_item_type) {
    answer["description"] = "The items, one after the other";
    answer["content"] = content("application/x-ndjson", known.of(*method.result_item_type));
    answer["content"].update(content("text/event-stream", known.of(*method.result_item_type)));
  } else {
    answer["content"] = content("application/json", known.of(method.results));
  }
  json failure = {{"description", "Why there are none"}};
  failure["content"] = content("application/json", {{"$ref", "#/components/schemas/Error"}});
  return {{"200", std::move(answer)}, {"default", std::move(failure)}};
}

json operations_of(const reflection::method_view& method, schemas& known) {
  const auto id = method.info.service + "." + method.info.name;
  json tags = json::array({method.info.service});
  json post = {{"operationId", id}, {"tags", tags}};
  post["x-ordinal"] = method.info.ordinal;  // as troupe.Admin names it
  post["x-interface-id"] = std::to_string(method.info.interface_id);
  post["requestBody"] = {{"required", true},
                         {"content", content("application/json", known.of(method.params))}};
  post["responses"] = answers_of(method, known);
  json all = {{"post", std::move(post)}};
  if (method.info.traits.idempotency != rpc::idempotency::read_only) return all;
  json message = {{"name", "message"}, {"in", "query"}};
  message["content"] = content("application/json", known.of(method.params));
  all["get"] = {{"operationId", id + ".get"},
                {"tags", std::move(tags)},
                {"parameters", json::array({std::move(message)})}};
  all["get"]["responses"] = all["post"]["responses"];
  return all;
}

}  // namespace

std::string openapi_of(const std::vector<interface_ptr>& services) {
  schemas known;
  json paths = json::object();
  for (const auto& service : services)
    for (const auto& method : service->methods())
      if (!method.param_item_type)
        paths["/" + service->service() + "/" + method.info.name] = operations_of(method, known);
  json types = std::move(known).described();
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
