#include "types.hpp"

#include <array>

#include "wire/annotations.hpp"

namespace troupe::capnpc {

namespace {

bool is_pointer(schema::Type::Reader type) {
  return type.isText() || type.isData() || type.isStruct() || type.isList();
}

}  // namespace

std::string_view describe(schema::Type::Reader type) {
  switch (type.which()) {
    case schema::Type::VOID:
      return "Void";
    case schema::Type::FLOAT32:
    case schema::Type::FLOAT64:
      return "a floating-point number";
    case schema::Type::LIST:
      return "a list";
    case schema::Type::STRUCT:
      return "a struct";
    case schema::Type::INTERFACE:
      return "a capability";
    case schema::Type::ANY_POINTER:
      return "an AnyPointer";
    default:
      return "this type";
  }
}

bool can_be_key(schema::Type::Reader type) {
  switch (type.which()) {
    case schema::Type::VOID:
    case schema::Type::FLOAT32:
    case schema::Type::FLOAT64:
    case schema::Type::LIST:
    case schema::Type::STRUCT:
    case schema::Type::INTERFACE:
    case schema::Type::ANY_POINTER:
      return false;
    default:
      return true;
  }
}

std::string_view number_type(schema::Type::Which kind) {
  constexpr std::array<std::string_view, 11> names = {
      "bool",          "std::int8_t",   "std::int16_t",  "std::int32_t", "std::int64_t", "std::uint8_t",
      "std::uint16_t", "std::uint32_t", "std::uint64_t", "float",        "double"};
  const bool is_number = kind >= schema::Type::BOOL && kind <= schema::Type::FLOAT64;
  return is_number ? names[static_cast<std::size_t>(kind - schema::Type::BOOL)] : "";
}

bool is_scalar(capnp::Type type) { return type.isEnum() || !number_type(type.which()).empty(); }

std::string argument_type(const node_names& names, schema::Type::Reader type) {
  if (type.isText()) return "::troupe::text_argument";
  if (type.isData()) return "::troupe::data_argument";
  if (!type.isEnum()) return std::string(number_type(type.which()));
  const auto id = type.getEnum().getTypeId();
  return names.node(id).getIsGeneric() ? "" : names.qualified(id);
}

std::string item_type(const node_names& names, schema::Type::Reader type) {
  switch (type.which()) {
    case schema::Type::TEXT:
      return "::capnp::Text";
    case schema::Type::DATA:
      return "::capnp::Data";
    case schema::Type::STRUCT: {
      const auto id = type.getStruct().getTypeId();
      return names.node(id).getIsGeneric() ? "" : names.qualified(id);
    }
    case schema::Type::LIST: {
      const auto element = type.getList().getElementType();
      const auto name = is_pointer(element) ? item_type(names, element) : argument_type(names, element);
      return name.empty() ? "" : "::capnp::List<" + name + ">";
    }
    default:
      return "";
  }
}

bool have_same_key_type(const node_names& names, schema::Field::Reader left, schema::Field::Reader right) {
  if (!left.isSlot() || !right.isSlot()) return false;
  const auto type = left.getSlot().getType();
  return can_be_key(type) && argument_type(names, type) == argument_type(names, right.getSlot().getType());
}

bool is_marker(schema::Field::Reader field, std::uint64_t marker_id) {
  return field.isSlot() && field.getSlot().getType().isInterface() &&
         field.getSlot().getType().getInterface().getTypeId() == marker_id;
}

bool is_stream(schema::Field::Reader field) { return is_marker(field, wire::stream_id); }

std::optional<schema::Type::Reader> marker_argument(schema::Field::Reader field) {
  const auto scopes = field.getSlot().getType().getInterface().getBrand().getScopes();
  const bool has_argument = scopes.size() == 1 && scopes[0].isBind() && scopes[0].getBind()[0].isType();
  return has_argument ? std::optional(scopes[0].getBind()[0].getType()) : std::nullopt;
}

}  // namespace troupe::capnpc
