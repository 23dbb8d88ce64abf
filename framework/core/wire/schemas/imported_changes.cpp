#include "wire/schemas/imported_changes.hpp"

#include <map>
#include <optional>
#include <string_view>

#include "wire/annotations.hpp"
#include "wire/schemas/type_properties.hpp"
#include "wire/text.hpp"

namespace troupe::idl_check {

namespace {

struct numbered_field {
  capnp::StructSchema::Field field;
  std::string_view oneof;  // empty if the field is in none

  std::string name() const { return wire::text_of(field.getProto().getName()); }
};

/// Returns the fields of a message, or the values of an enum, with their numbers. Enum values can share one.
std::multimap<std::int32_t, numbered_field> numbered_fields_of(capnp::StructSchema type) {
  std::multimap<std::int32_t, numbered_field> fields;
  const auto add_field = [&](capnp::StructSchema::Field field, std::string_view oneof) {
    if (const auto number = wire::proto_number(field)) fields.emplace(*number, numbered_field{field, oneof});
  };
  for (const auto field : wire::visible_fields(type)) {
    if (field.getProto().isSlot())
      add_field(field, "");
    else
      for (const auto member : wire::visible_fields(field.getType().asStruct()))
        add_field(member, wire::view_of(field.getProto().getName()));
  }
  return fields;
}

/// Returns the item type if a method's parameters or results are a stream.
std::optional<capnp::Type> streamed_type_of(capnp::StructSchema list) {
  return list.getFields().size() == 1 ? wire::item_type(list.getFields()[0]) : std::nullopt;
}

}  // namespace

/// The type of a field, or of the key or the value of a map.
struct imported_changes::value {
  capnp::Type type;
  capnp::StructSchema::Field declared;  // has the annotations
  const wire::known_annotation* encoding = &wire::proto_encoding_annotation;

  value with(capnp::Type part) const { return {part, declared, encoding}; }
  value key_of(const wire::map_fields& map) const {
    return {map.key.getType(), declared, &wire::proto_key_encoding_annotation};
  }
  bool is_message() const { return type.isStruct() && !wire::wrapped_value(type); }

  /// Returns the type's name in the .proto file.
  std::string name() const {
    if (const auto map = wire::map_of(type))
      return "map<" + key_of(*map).name() + ", " + with(map->value.getType()).name() + ">";
    if (type.isList()) return "repeated " + with(type.asList().getElementType()).name();
    return is_message() || wire::is_proto_enum(type) ? reflection::type_name(type) : scalar_name();
  }

  /// Like `name`, but an enum is "int32".
  std::string scalar_name() const {
    if (const auto wrapped = wire::wrapped_value(type)) return with(wrapped->getType()).scalar_name();
    if (type.isText() || type.isData()) return type.isText() ? "string" : "bytes";
    if (type.isFloat32() || type.isFloat64()) return type.isFloat32() ? "float" : "double";
    const bool is_signed = type.isInt32() || type.isInt64();
    if (!is_signed && !type.isUInt32() && !type.isUInt64())
      return type.isBool() ? "bool" : reflection::type_name(type);
    const auto form = wire::text_annotation(declared.getProto().getAnnotations(), encoding->id);
    const std::string stem = form == "fixed"    ? (is_signed ? "sfixed" : "fixed")
                             : form == "zigzag" ? "sint"
                                                : (is_signed ? "int" : "uint");
    return stem + (type.isInt32() || type.isUInt32() ? "32" : "64");
  }

  /// Returns the scalar type that has this type's encoding and the most values.
  std::string widest_name() const {
    auto scalar = scalar_name();
    if (scalar.ends_with("int32")) return scalar.replace(scalar.size() - 2, 2, "64");
    return scalar == "string" ? "bytes" : scalar;
  }
};

void imported_changes::compare_method(const std::string& name, const method_types& before,
                                      const method_types& after) {
  for (const auto& [old_list, new_list] :
       {std::pair(before.params, after.params), {before.results, after.results}}) {
    const auto old_item = streamed_type_of(old_list), new_item = streamed_type_of(new_list);
    if (old_item.has_value() != new_item.has_value())
      add(name, std::string(new_item ? "stream added" : "stream removed") +
                    ", which changes how the method is called; add a new method instead");
    else
      enqueue(old_item.value_or(old_list).asStruct(), new_item.value_or(new_list).asStruct());
  }
  for (; !pending_.empty(); pending_.pop_front())
    compare_structs(pending_.front().first, pending_.front().second);
}

void imported_changes::enqueue(capnp::StructSchema before, capnp::StructSchema after) {
  if (seen_.emplace(before.getProto().getId(), after.getProto().getId()).second)
    pending_.emplace_back(before, after);
}

void imported_changes::compare_structs(capnp::StructSchema before, capnp::StructSchema after) {
  const auto new_fields = numbered_fields_of(after);
  std::map<std::string, std::int32_t> new_numbers;
  for (const auto& [number, entry] : new_fields) new_numbers[entry.name()] = number;
  // For each oneof of one version, the oneof that its first member has in the other.
  std::map<std::string_view, std::string_view> new_oneofs, old_oneofs;
  for (const auto& [number, old_field] : numbered_fields_of(before)) {
    const auto location = reflection::path_of(before) + "." + old_field.name();
    if (const auto named = new_numbers.find(old_field.name());
        named != new_numbers.end() && named->second != number)
      add(location, "number " + describe_change(std::to_string(number), std::to_string(named->second)) +
                        "; keep the number, or choose another name too");
    const auto found = new_fields.find(number);
    if (found == new_fields.end() || wire::is_proto_enum(before)) continue;
    const auto& new_field = found->second;
    const value old_value{old_field.field.getType(), old_field.field},
        new_value{new_field.field.getType(), new_field.field};
    if (!compare_values(old_value, new_value))
      add(location, describe_change(old_value.name(), new_value.name()) + "; add a new field instead");
    const auto leaves_oneof = [](auto& counterparts, std::string_view oneof, std::string_view other) {
      if (oneof.empty()) return false;
      const auto [first, is_first] = counterparts.emplace(oneof, other);
      return !is_first && (other.empty() || first->second != other);
    };
    if (leaves_oneof(new_oneofs, old_field.oneof, new_field.oneof) ||
        leaves_oneof(old_oneofs, new_field.oneof, old_field.oneof))
      add(location, "shares a oneof with another field in only one version; add a new field instead");
  }
}

bool imported_changes::compare_values(const value& before, const value& after) {
  const auto old_map = wire::map_of(before.type), new_map = wire::map_of(after.type);
  if (old_map || new_map)
    return old_map && new_map && compare_values(before.key_of(*old_map), after.key_of(*new_map)) &&
           compare_values(before.with(old_map->value.getType()), after.with(new_map->value.getType()));
  if (before.type.isList() || after.type.isList())
    return before.type.isList() && after.type.isList() &&
           compare_values(before.with(before.type.asList().getElementType()),
                          after.with(after.type.asList().getElementType()));
  if (before.is_message() != after.is_message()) return false;
  if (before.is_message() || (wire::is_proto_enum(before.type) && wire::is_proto_enum(after.type)))
    return enqueue(before.type.asStruct(), after.type.asStruct()), true;
  return before.widest_name() == after.widest_name();
}

}  // namespace troupe::idl_check
