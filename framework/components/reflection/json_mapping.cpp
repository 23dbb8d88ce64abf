#include "reflection/json_mapping.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <kj/encoding.h>

#include "reflection/standard_forms.hpp"
#include "wire/annotations.hpp"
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

}  // namespace

std::string_view json_name(capnp::schema::Field::Reader field) { return json_name_of_member(field); }

std::string_view json_name(capnp::schema::Enumerant::Reader enumerant) {
  return json_name_of_member(enumerant);
}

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

bool is_nullable_member(capnp::StructSchema::Field member) {
  if (is_plain_wrapper(member)) return false;
  const auto type = member.getType();
  return member.getProto().isSlot() && (type.isVoid() || type.isText() || type.isData() || type.isList() ||
                                        type.isStruct() || is_opaque(type));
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

}  // namespace troupe::reflection
