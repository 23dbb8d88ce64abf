#include "gateway/http/openapi_schemas.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string_view>
#include <unordered_set>
#include <utility>

#include <capnp/any.h>
#include <capnp/dynamic.h>

#include "base/name_validation.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"

namespace troupe::gateway {

namespace {

using json_schema = openapi_schemas::json;
using capnp_type = capnp::schema::Type;

constexpr std::string_view builtin_component_prefix = "troupe.";

json_schema component_reference(const std::string& name) {
  return {{"$ref", "#/components/schemas/" + name}};
}

// --- Primitive types and enums -------------------------------------------------------------------------

template <class Integer>
json_schema integer_schema() {
  using limits = std::numeric_limits<Integer>;
  return {{"type", "integer"},
          {"format", std::in_range<std::int32_t>(limits::max()) ? "int32" : "int64"},
          {"minimum", limits::min()},
          {"maximum", limits::max()}};
}

/// Returns a regular expression for the decimal numbers from 0 to `maximum`, without leading zeros.
/// REQUIRES: `maximum` has at least two digits.
std::string decimal_range_pattern(std::uint64_t maximum) {
  const auto digits = std::to_string(maximum);
  auto pattern = "0|[1-9][0-9]{0," + std::to_string(digits.size() - 2) + "}|" + digits;
  // A smaller number of the same length shares a prefix with the maximum, and then has a lower digit.
  for (std::size_t i = 0; i < digits.size(); ++i) {
    const char lowest = i == 0 ? '1' : '0';
    if (digits[i] == lowest) continue;
    pattern += "|" + digits.substr(0, i) + '[' + lowest + '-' + static_cast<char>(digits[i] - 1) + "][0-9]{" +
               std::to_string(digits.size() - i - 1) + "}";
  }
  return pattern;
}

/// Describes an integer in a string. REQUIRES: the arguments are the limits of an integer type.
json_schema integer_string_schema(std::int64_t minimum, std::uint64_t maximum) {
  const auto lowest = std::to_string(minimum);
  auto pattern = decimal_range_pattern(maximum);
  if (minimum < 0) pattern = "-?(" + pattern + ")|" + lowest;
  return {{"description", "An integer from " + lowest + " to " + std::to_string(maximum)},
          {"type", "string"},
          {"format", minimum < 0 ? "int64" : "uint64"},
          {"pattern", "^(" + pattern + ")$"}};
}

/// Describes the keys of a map. `value` describes the key's type, which is Bool or an integer, as a JSON
/// value.
json_schema key_schema(const json_schema& value) {
  if (value.contains("$ref")) return value;  // A 64-bit integer is already a string.
  if (value.at("type") == "boolean")
    return {{"type", "string"}, {"enum", json_schema::array({"false", "true"})}};
  return integer_string_schema(value.at("minimum").get<std::int64_t>(),
                               value.at("maximum").get<std::uint64_t>());
}

json_schema float_schema(const char* format, double largest) {
  return {{"type", json_schema::array({"number", "string"})},
          {"format", format},
          {"minimum", -largest},
          {"maximum", largest},
          {"pattern", "^(NaN|-?Infinity)$"}};
}

/// `type` is an enum or a `$Proto.enum` struct.
json_schema enum_schema(capnp::Type type) {
  json_schema named = {{"type", "string"}, {"enum", json_schema::array()}};
  for (const auto name : reflection::enum_json_names(type)) named["enum"].push_back(std::string(name));
  auto numbered = type.isEnum() ? integer_schema<std::uint16_t>() : integer_schema<std::int32_t>();
  numbered["description"] =
      "The number of a value, which responses use if the value has no name in the schema";
  return {{"anyOf", json_schema::array({std::move(named), std::move(numbered)})}};
}

/// Returns the alternatives of a `oneOf` that allows at most one member of the union. An object without any
/// member stands for the first one.
json_schema union_alternatives(capnp::StructSchema type) {
  auto alternatives = json_schema::array();
  for (const auto member : type.getUnionFields()) {
    if (wire::is_hidden(member)) continue;
    const std::string name(reflection::json_name(member.getProto()));
    alternatives.push_back({{"required", json_schema::array({name})}});
  }
  json_schema no_member;
  no_member["not"]["anyOf"] = alternatives;
  alternatives.push_back(std::move(no_member));
  return alternatives;
}

// --- Component names -----------------------------------------------------------------------------------

void append_type_name(capnp::Type type, std::string& name);

/// Appends the name of a struct or an enum, followed by its generic arguments, as in "Pair_Text_List_Item".
void append_declared_name(capnp::Schema type, std::string& name) {
  constexpr std::size_t max_name_bytes = 200;  // Nested arguments can make a name exponentially long.
  name += reflection::path_of(type);
  const auto node = type.getProto();
  if (!node.getIsGeneric()) return;
  for (const auto scope_id : {node.getScopeId(), node.getId()})
    for (const auto argument : type.getBrandArgumentsAtScope(scope_id))
      if (name.size() < max_name_bytes) append_type_name(argument, name += '_');
}

void append_type_name(capnp::Type type, std::string& name) {
  for (; type.isList(); type = type.asList().getElementType()) name += "List_";
  if (type.isStruct()) return append_declared_name(type.asStruct(), name);
  if (type.isEnum()) return append_declared_name(type.asEnum(), name);
  name += type.isInterface() ? "Capability" : reflection::type_name(type);
}

/// Returns a valid component name. It contains no '-', which is reserved for the suffix of a namesake.
std::string component_name(capnp::Schema type) {
  std::string name;
  append_declared_name(type, name);
  std::ranges::replace(name, '$', '.');  // As in "Cart.get$Params".
  std::ranges::replace_if(
      name, [](char byte) { return byte == '-' || !is_name_character(byte); }, '_');
  return name.empty() || name.starts_with(builtin_component_prefix) ? "_" + name : name;
}

// --- Type equivalence ----------------------------------------------------------------------------------

bool have_same_members(capnp::schema::Node::Reader left, capnp::schema::Node::Reader right) {
  const auto members = [](capnp::schema::Node::Reader node) {
    return node.isEnum() ? capnp::AnyList::Reader(node.getEnum().getEnumerants())
                         : capnp::AnyList::Reader(node.getStruct().getFields());
  };
  return left.getId() == right.getId() && left.which() == right.which() &&
         members(left).equals(members(right)) == capnp::Equality::EQUAL;
}

/// Returns true if two structs or enums, and all types that they refer to, have the same definition. An equal
/// id does not prove that, because two services may be built from different versions of a file.
bool are_equivalent_types(capnp::Schema first, capnp::Schema second) {
  using schema_pair = std::pair<capnp::Schema, capnp::Schema>;
  const auto hash = [](const schema_pair& types) -> std::size_t { return types.first.hashCode(); };
  std::unordered_set<schema_pair, decltype(hash)> seen;
  for (std::vector<schema_pair> pending{{first, second}}; !pending.empty();) {
    const auto [left, right] = pending.back();
    pending.pop_back();
    if (left == right || !seen.emplace(left, right).second) continue;
    if (!have_same_members(left.getProto(), right.getProto())) return false;
    if (left.getProto().isEnum()) continue;
    if (wire::wrapped_value(left.asStruct()).has_value() != wire::wrapped_value(right.asStruct()).has_value())
      return false;
    // The types of equal fields can still differ, in their generic arguments or in their own members.
    for (const auto field : left.asStruct().getFields()) {
      auto left_type = field.getType();
      auto right_type = right.asStruct().getFields()[field.getIndex()].getType();
      while (left_type.isList() && right_type.isList()) {
        left_type = left_type.asList().getElementType();
        right_type = right_type.asList().getElementType();
      }
      if (left_type.which() != right_type.which()) return false;
      if (left_type.isStruct()) pending.emplace_back(left_type.asStruct(), right_type.asStruct());
      if (left_type.isEnum()) pending.emplace_back(left_type.asEnum(), right_type.asEnum());
    }
  }
  return true;
}

}  // namespace

json_schema openapi_schemas::schema_of(capnp::Type type) {
  switch (reflection::is_opaque(type) ? capnp_type::ANY_POINTER : type.which()) {
    case capnp_type::BOOL:
      return {{"type", "boolean"}};
    case capnp_type::INT64:
      return add_builtin("Int64", integer_string_schema(INT64_MIN, INT64_MAX));
    case capnp_type::UINT64:
      return add_builtin("UInt64", integer_string_schema(0, UINT64_MAX));
    case capnp_type::FLOAT32:
      return float_schema("float", 3.4028235e38);  // The shortest notation of the largest Float32.
    case capnp_type::FLOAT64:
      return float_schema("double", std::numeric_limits<double>::max());
    case capnp_type::TEXT:
      return {{"type", "string"}};
    case capnp_type::DATA:
      return {{"type", "string"},
              {"contentEncoding", "base64"},
              {"pattern", "^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$"}};
    case capnp_type::LIST:
      return {{"type", "array"}, {"items", schema_of(type.asList().getElementType())}};
    case capnp_type::ENUM:
      return component_reference(find_or_add_component(type.asEnum()));
    case capnp_type::STRUCT:
      if (wire::is_proto_enum(type)) return component_reference(find_or_add_component(type.asStruct()));
      if (const auto wrapped = wire::wrapped_value(type)) return schema_of(wrapped->getType());
      if (const auto map = reflection::typed_map_of(type))
        return map_schema(map->key.getType(), map->value.getType());
      if (type.asStruct().getProto().getStruct().getIsGroup()) return object_schema(type.asStruct());
      return component_reference(find_or_add_component(type.asStruct()));
    case capnp_type::VOID:
    case capnp_type::INTERFACE:
    case capnp_type::ANY_POINTER:
      return {{"type", "null"}};
    default:
      return reflection::visit_integer_type(type, [](auto zero) { return integer_schema<decltype(zero)>(); });
  }
}

json_schema openapi_schemas::add_builtin(const std::string& name, json schema) {
  const auto full_name = std::string(builtin_component_prefix) + name;
  components_[full_name] = std::move(schema);
  return component_reference(full_name);
}

void openapi_schemas::add_request_type(capnp::Type type) {
  is_in_request_ = true;
  schema_of(type);
  build_pending();
  is_in_request_ = false;
}

json_schema openapi_schemas::build_components() && {
  build_pending();
  return std::move(components_);
}

void openapi_schemas::build_pending() {
  for (; !pending_.empty(); pending_.pop_front()) {
    const auto type = pending_.front();
    auto schema = type.getProto().isEnum()               ? enum_schema(type.asEnum())
                  : wire::is_proto_enum(type.asStruct()) ? enum_schema(type.asStruct())
                                                         : object_schema(type.asStruct());
    components_[names_.at(type)] = std::move(schema);
  }
}

std::string openapi_schemas::find_or_add_component(capnp::Schema type) {
  if (const auto known = names_.find(type); known != names_.end()) return known->second;
  auto name = component_name(type);
  auto& namesakes = namesakes_[name];
  const auto equivalent =
      std::ranges::find_if(namesakes, [&](capnp::Schema other) { return are_equivalent_types(type, other); });
  if (const auto index = equivalent - namesakes.begin(); index > 0) name += "-" + std::to_string(index + 1);
  if (equivalent == namesakes.end()) {
    namesakes.push_back(type);
    pending_.push_back(type);
  }
  return names_[type] = name;
}

json_schema openapi_schemas::object_schema(capnp::StructSchema type) {
  auto properties = json::object();
  for (const auto field : wire::visible_fields(type))
    if (!reflection::is_opaque(field.getType()) || reflection::is_union_member(field.getProto()))
      properties[std::string(reflection::json_name(field.getProto()))] = field_schema(field);
  json schema = {{"type", "object"}, {"properties", std::move(properties)}, {"additionalProperties", false}};
  // The encoder writes every field that cannot be a null pointer.
  for (const auto& field : types_.of(type).fields())
    if (!is_in_request_ && !field.is_hidden && !field.discriminant &&
        (!field.type->is_pointer() || field.is_plain_wrapper()))
      schema["required"].push_back(std::string(field.name));
  if (type.getUnionFields().size() > 0) schema["oneOf"] = union_alternatives(type);
  return schema;
}

json_schema openapi_schemas::map_schema(capnp::Type key, capnp::Type value) {
  json schema = {{"type", "object"}, {"additionalProperties", schema_of(value)}};
  if (!key.isText()) schema["propertyNames"] = key_schema(schema_of(key));
  return schema;
}

json_schema openapi_schemas::field_schema(capnp::StructSchema::Field field) {
  auto schema = schema_of(field.getType());
  const bool is_member = reflection::is_union_member(field.getProto());
  if (is_member ? types_.of(field).is_nullable_member() : reflection::may_be_absent(field)) {
    const auto null_schema = schema_of(capnp_type::VOID);
    if (schema == null_schema) return schema;
    return {{"anyOf", json::array({std::move(schema), null_schema})}};
  }
  // A member gets no `default`, because tools that insert defaults would then set several members.
  if (!is_member && reflection::has_explicit_default(field.getProto()))
    if (const auto text = reflection::default_to_json(types_.of(field)))
      schema["default"] = json::parse(*text);
  return schema;
}

}  // namespace troupe::gateway
