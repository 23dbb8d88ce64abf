#include "reflection/json_mapping.hpp"

#include <algorithm>
#include <utility>

#include <kj/encoding.h>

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

std::vector<std::string_view> enum_json_names(capnp::Type type) {
  std::vector<std::string_view> names;
  if (type.isEnum()) {
    for (const auto enumerant : type.asEnum().getEnumerants())
      names.push_back(json_name(enumerant.getProto()));
  } else {
    for (const auto value : type.asStruct().getFields())
      if (wire::proto_number(value)) names.push_back(json_name(value.getProto()));
  }
  return names;
}

capnp::DynamicValue::Reader read_pointer(capnp::AnyPointer::Reader pointer, capnp::Type type) {
  if (type.isStruct()) return pointer.getAs<capnp::DynamicStruct>(type.asStruct());
  if (type.isList()) return pointer.getAs<capnp::DynamicList>(type.asList());
  if (type.isText()) return pointer.getAs<capnp::Text>();
  return pointer.getAs<capnp::Data>();
}

bool is_nullable_member(capnp::StructSchema::Field member) {
  if (is_plain_wrapper(member)) return false;
  const auto type = member.getType();
  return member.getProto().isSlot() && (type.isVoid() || type.isText() || type.isData() || type.isList() ||
                                        type.isStruct() || is_opaque(type));
}

std::optional<kj::Array<kj::byte>> decode_base64(std::string_view text) {
  std::string standard;
  if (text.find('-') != std::string_view::npos || text.find('_') != std::string_view::npos) {
    standard = text;
    std::ranges::replace(standard, '-', '+');
    std::ranges::replace(standard, '_', '/');
    text = standard;
  }
  auto bytes = kj::decodeBase64(kj::arrayPtr(text.data(), text.size()));
  if (bytes.hadErrors) return std::nullopt;
  return kj::Array<kj::byte>(std::move(bytes));
}

bool is_plain_wrapper(capnp::StructSchema::Field field) {
  return wire::wrapped_value(field.getType()) && !may_be_absent(field);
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
