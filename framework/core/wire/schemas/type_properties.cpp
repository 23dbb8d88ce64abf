#include "wire/schemas/type_properties.hpp"

#include "base/strings.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

/// The id of `$Json.name` in Cap'n Proto's /capnp/compat/json.capnp.
constexpr std::uint64_t json_name_annotation_id = 0xfa5b1fd61c2e7c3d;

std::string_view json_name_of_member(auto member) {
  if (member.hasAnnotations())
    if (const auto name = wire::text_annotation(member.getAnnotations(), json_name_annotation_id))
      return *name;
  return wire::view_of(member.getName());
}

/// Returns the type's name with its generic arguments, such as "Box(Item)".
std::string name_with_arguments(capnp::Schema type) {
  std::string name = type.getUnqualifiedName().cStr();
  const auto proto = type.getProto();
  if (proto.getParameters().size() == 0) return name;
  std::string arguments;
  for (const auto argument : type.getBrandArgumentsAtScope(proto.getId()))
    arguments += (arguments.empty() ? "" : ", ") + type_name(argument);
  return name + "(" + arguments + ")";
}

}  // namespace

std::string_view json_name(capnp::schema::Field::Reader field) { return json_name_of_member(field); }

std::string_view json_name(capnp::schema::Enumerant::Reader enumerant) {
  return json_name_of_member(enumerant);
}

capnp::Type innermost_type(capnp::Type type) {
  while (type.isList()) type = type.asList().getElementType();
  return type;
}

bool is_opaque(capnp::Type type) {
  const auto innermost = innermost_type(type);
  return innermost.isAnyPointer() || innermost.isInterface();
}

bool is_union_member(capnp::schema::Field::Reader field) {
  return field.getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
}

bool has_explicit_default(capnp::schema::Field::Reader field) {
  if (!field.isSlot() || !field.getSlot().getHadExplicitDefault()) return false;
  const auto value = field.getSlot().getDefaultValue();
  if (value.isText()) return value.hasText();
  if (value.isData()) return value.hasData();
  if (value.isList()) return value.hasList();
  if (value.isStruct()) return value.hasStruct();
  return !value.isAnyPointer() && !value.isInterface();
}

bool may_be_absent(capnp::StructSchema::Field field) {
  const auto proto = field.getProto();
  if (!wire::is_optional(field) || !proto.isSlot() || has_explicit_default(proto)) return false;
  const auto type = field.getType();
  return type.isText() || type.isData() || type.isList() || type.isStruct();
}

std::optional<wire::map_fields> typed_map_of(capnp::Type type) {
  const auto map = wire::map_of(type);
  return map && !is_opaque(map->value.getType()) ? map : std::nullopt;
}

std::string type_name(capnp::Type type) {
  if (type.isList()) return "List(" + type_name(type.asList().getElementType()) + ")";
  if (type.isEnum()) return type.asEnum().getUnqualifiedName().cStr();
  if (type.isStruct()) return name_with_arguments(type.asStruct());
  if (type.isInterface()) return name_with_arguments(type.asInterface());
  if (type.isAnyPointer()) return "AnyPointer";
  return std::string(
      strings::enum_name(type.which(), {"Void", "Bool", "Int8", "Int16", "Int32", "Int64", "UInt8", "UInt16",
                                        "UInt32", "UInt64", "Float32", "Float64", "Text", "Data"}));
}

std::string path_of(capnp::Schema type) {
  const std::string display_name = type.getProto().getDisplayName().cStr();
  return display_name.substr(display_name.rfind(':') + 1);
}

std::string fields_text(capnp::StructSchema type) {
  std::string text;
  for (const auto field : wire::visible_fields(type)) {
    text += text.empty() ? "" : ", ";
    text += field.getProto().getName().cStr();
    text += field.getProto().isGroup() ? " :group " + fields_text(field.getType().asStruct())
                                       : " :" + type_name(field.getType());
    if (may_be_absent(field)) text += " $Troupe.optional";
  }
  return "(" + text + ")";
}

bool is_secret(capnp::StructSchema::Field field) {
  const auto is_marked = [](const auto& declaration) {
    return wire::find_annotation(declaration.getProto().getAnnotations(), wire::secret_annotation.id)
        .has_value();
  };
  const auto type = innermost_type(field.getType());
  return is_marked(field) || is_marked(field.getContainingStruct()) ||
         (type.isStruct() && is_marked(type.asStruct()));
}

}  // namespace troupe::reflection
