#include "virtual_actors/records/old_fields.hpp"

#include <bit>
#include <cstdint>

#include <capnp/dynamic.h>

#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

using capnp::DynamicStruct;
using capnp::DynamicValue;

/// Returns a value of the type `UNKNOWN` for a union member that is not set.
DynamicValue::Reader value_of(DynamicStruct::Reader parent, capnp::StructSchema::Field field) {
  const bool is_in_union = field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
  return is_in_union && !(parent.which() == field) ? DynamicValue::Reader() : parent.get(field);
}

bool is_same_value(const DynamicValue::Reader& left, const DynamicValue::Reader& right) {
  if (left.getType() != right.getType()) return false;
  switch (left.getType()) {
    case DynamicValue::BOOL:
      return left.as<bool>() == right.as<bool>();
    case DynamicValue::INT:
      return left.as<std::int64_t>() == right.as<std::int64_t>();
    case DynamicValue::UINT:
      return left.as<std::uint64_t>() == right.as<std::uint64_t>();
    case DynamicValue::FLOAT:  // A NaN must equal itself.
      return std::bit_cast<std::uint64_t>(left.as<double>()) ==
             std::bit_cast<std::uint64_t>(right.as<double>());
    case DynamicValue::ENUM:
      return left.as<capnp::DynamicEnum>().getRaw() == right.as<capnp::DynamicEnum>().getRaw();
    case DynamicValue::TEXT:
    case DynamicValue::DATA:
      return left.as<capnp::Data>() == right.as<capnp::Data>();
    case DynamicValue::LIST: {
      const auto first = left.as<capnp::DynamicList>(), second = right.as<capnp::DynamicList>();
      if (first.size() != second.size()) return false;
      for (capnp::uint i = 0; i < first.size(); ++i)
        if (!is_same_value(first[i], second[i])) return false;
      return true;
    }
    case DynamicValue::ANY_POINTER:
      return left.as<capnp::AnyPointer>() == right.as<capnp::AnyPointer>();
    default:  // includes the structs in a list
      return true;
  }
}

DynamicStruct::Reader defaults_of(capnp::StructSchema type) {
  return capnp::AnyStruct::Reader().as<DynamicStruct>(type);
}

std::string find_overwritten(DynamicStruct::Reader before, DynamicStruct::Reader written,
                             DynamicStruct::Reader updated) {
  const auto type = written.getSchema();
  for (const auto field : type.getFields()) {
    if (!written.has(field)) continue;
    const auto first = value_of(before, field), second = written.get(field), third = value_of(updated, field);
    const auto name = [&] { return wire::text_of(field.getProto().getName()); };
    if (third.getType() == DynamicValue::STRUCT) {
      const auto original = first.getType() == DynamicValue::STRUCT ? first.as<DynamicStruct>()
                                                                    : defaults_of(field.getType().asStruct());
      const auto path = find_overwritten(original, second.as<DynamicStruct>(), third.as<DynamicStruct>());
      if (!path.empty()) return name() + "." + path;
    } else if (!is_same_value(second, third) && !is_same_value(second, first) &&
               !is_same_value(second, value_of(defaults_of(type), field))) {
      return name();
    }
  }
  return "";
}

}  // namespace

std::string find_overwritten_field(capnp::StructSchema type, const flat_struct& before,
                                   const flat_struct& written, const flat_struct& updated) {
  if (written.bytes() == updated.bytes()) return "";
  return find_overwritten(before.get().getAs<DynamicStruct>(type), written.get().getAs<DynamicStruct>(type),
                          updated.get().getAs<DynamicStruct>(type));
}

}  // namespace troupe::virtual_actors
