#include "reflection/standard_forms.hpp"

#include "reflection/json_mapping.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

map_key to_map_key(const capnp::DynamicValue::Reader& key) {
  if (key.getType() == capnp::DynamicValue::TEXT) return wire::view_of(key.as<capnp::Text>());
  const auto value = unwrap(key);
  if (value.getType() == capnp::DynamicValue::BOOL) return value.as<bool>();
  if (value.getType() == capnp::DynamicValue::INT) return value.as<std::int64_t>();
  return value.as<std::uint64_t>();
}

}  // namespace

bool may_be_absent(capnp::StructSchema::Field field) {
  const auto proto = field.getProto();
  if (!wire::is_optional(field) || !proto.isSlot() || has_explicit_default(proto)) return false;
  const auto type = field.getType();
  return type.isText() || type.isData() || type.isList() || type.isStruct();
}

bool is_plain_wrapper(capnp::StructSchema::Field field) {
  return wire::wrapped_value(field.getType()) && !may_be_absent(field);
}

std::optional<wire::map_fields> typed_map_of(capnp::Type type) {
  const auto map = wire::map_of(type);
  return map && !is_opaque(map->value.getType()) ? map : std::nullopt;
}

capnp::DynamicValue::Reader unwrap(const capnp::DynamicValue::Reader& wrapper) {
  const auto reader = wrapper.as<capnp::DynamicStruct>();
  return reader.get(reader.getSchema().getFields()[0]);
}

std::string key_text(const map_key& key) {
  if (const auto* text = std::get_if<std::string_view>(&key)) return std::string(*text);
  if (const auto* flag = std::get_if<bool>(&key)) return *flag ? "true" : "false";
  if (const auto* number = std::get_if<std::int64_t>(&key)) return std::to_string(*number);
  return std::to_string(std::get<std::uint64_t>(key));
}

map_index::map_index(capnp::DynamicStruct::Reader map)
    : fields(wire::map_of(map.getSchema()).value()),
      entries(map.get(fields.entries).as<capnp::DynamicList>()) {
  for (capnp::uint i = 0; i < entries.size(); ++i) positions[to_map_key(entry(i).get(fields.key))] = i;
}

}  // namespace troupe::reflection
