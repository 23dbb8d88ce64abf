#include "reflection/type_table.hpp"

#include <array>
#include <bit>
#include <utility>

#include <capnp/schema.capnp.h>

#include "base/json_writer.hpp"
#include "wire/annotations.hpp"
#include "wire/schemas/type_properties.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

using type_kind = capnp::schema::Type;

value_form form_of(capnp::Type type) {
  using enum value_form;
  if (type.isVoid()) return none;
  if (type.isBool()) return boolean;
  if (type.which() <= type_kind::INT64) return signed_integer;
  if (type.which() <= type_kind::UINT64) return unsigned_integer;
  if (type.which() <= type_kind::FLOAT64) return real;
  if (type.isEnum()) return enumeration;
  if (type.isText()) return text;
  if (type.isData()) return data;
  if (type.isList()) return list;
  if (!type.isStruct()) return opaque;
  if (wire::is_proto_enum(type)) return proto_enum;
  if (wire::wrapped_value(type)) return wrapper;
  return typed_map_of(type) ? map : structure;
}

std::uint8_t width_of(capnp::Type type) {
  constexpr std::array<std::uint8_t, 12> void_to_float64 = {0, 1, 8, 16, 32, 64, 8, 16, 32, 64, 32, 64};
  if (type.isEnum()) return 16;
  return type.which() < void_to_float64.size() ? void_to_float64[type.which()] : 0;
}

/// Returns the bits of a number, a Bool or an enum, or else 0.
std::uint64_t default_bits_of(capnp::schema::Value::Reader value) {
  if (value.isBool()) return value.getBool() ? 1 : 0;
  if (value.isInt8()) return static_cast<std::uint8_t>(value.getInt8());
  if (value.isInt16()) return static_cast<std::uint16_t>(value.getInt16());
  if (value.isInt32()) return static_cast<std::uint32_t>(value.getInt32());
  if (value.isInt64()) return static_cast<std::uint64_t>(value.getInt64());
  if (value.isUint8()) return value.getUint8();
  if (value.isUint16()) return value.getUint16();
  if (value.isUint32()) return value.getUint32();
  if (value.isUint64()) return value.getUint64();
  if (value.isFloat32()) return std::bit_cast<std::uint32_t>(value.getFloat32());
  if (value.isFloat64()) return std::bit_cast<std::uint64_t>(value.getFloat64());
  return value.isEnum() ? value.getEnum() : 0;
}

field_entry make_field_entry(const type_table& table, capnp::StructSchema::Field field) {
  const auto proto = field.getProto();
  field_entry entry{.schema = field,
                    .type = &table.of(field.getType()),
                    .name = json_name(proto),
                    .json_key = json_string(json_name(proto)) + ':',
                    .proto_number = wire::proto_number(field),
                    .has_explicit_default = has_explicit_default(proto),
                    .may_be_absent = may_be_absent(field),
                    .is_opaque = is_opaque(field.getType()),
                    .is_hidden = wire::is_hidden(field),
                    .is_secret = is_secret(field)};
  if (is_union_member(proto)) {
    entry.discriminant = proto.getDiscriminantValue();
    entry.discriminant_offset = field.getContainingStruct().getProto().getStruct().getDiscriminantOffset();
  }
  if (!proto.isSlot()) return entry;
  const auto value = proto.getSlot().getDefaultValue();
  entry.offset = proto.getSlot().getOffset();
  entry.default_bits = default_bits_of(value);
  // All pointer members of the union `schema::Value` share its only pointer.
  const auto pointers = capnp::AnyStruct::Reader(value).getPointerSection();
  const bool is_pointer = value.isText() || value.isData() || value.isList() || value.isStruct();
  if (is_pointer && pointers.size() > 0 && !pointers[0].isNull()) entry.default_pointer = pointers[0];
  return entry;
}

}  // namespace

type_entry::type_entry(const type_table& owner, capnp::Type type, const type_entry* element_type)
    : table(owner), schema(type), form(form_of(type)), element(element_type), width(width_of(type)) {
  if (!is_struct()) return;
  const auto layout = type.asStruct().getProto().getStruct();
  data_words = layout.getDataWordCount();
  pointer_count = layout.getPointerCount();
  is_group = layout.getIsGroup();
  is_proto_message = wire::is_proto_message(type.asStruct());
}

std::optional<std::uint16_t> type_entry::find(std::string_view name) const {
  const auto& indexes = members().indexes;
  const auto found = indexes.find(name);
  return found != indexes.end() ? std::optional(found->second) : std::nullopt;
}

void type_entry::add_members() const {
  const std::lock_guard lock(mutex_);
  if (has_members_.load(std::memory_order_relaxed)) return;
  member_lists added;
  const auto add_names = [&added](const auto& declared) {
    for (const auto member : declared) added.indexes.emplace(json_name(member.getProto()), member.getIndex());
    for (const auto member : declared)
      added.indexes.emplace(wire::view_of(member.getProto().getName()), member.getIndex());
  };
  if (is_struct()) {
    for (const auto field : schema.asStruct().getFields())
      added.fields.push_back(make_field_entry(table, field));
    add_names(schema.asStruct().getFields());
  } else if (form == value_form::enumeration) {
    for (const auto enumerant : schema.asEnum().getEnumerants())
      added.enumerants.push_back(json_name(enumerant.getProto()));
    add_names(schema.asEnum().getEnumerants());
  }
  members_ = std::move(added);
  has_members_.store(true, std::memory_order_release);
}

const type_entry& type_table::of(capnp::Type type) const {
  const auto* const element = type.isList() ? &of(type.asList().getElementType()) : nullptr;
  const std::lock_guard lock(mutex_);
  return entries_.try_emplace(type, *this, type, element).first->second;
}

}  // namespace troupe::reflection
