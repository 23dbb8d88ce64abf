#include "reflection/schema_text.hpp"

#include <cmath>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>

#include <capnp/dynamic.h>
#include <capnp/schema.capnp.h>

#include "base/json_writer.hpp"
#include "wire/annotations.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace schema = capnp::schema;

namespace {

/// "Box(Item)".
std::string name_of(capnp::Schema type) {
  std::string name = type.getUnqualifiedName().cStr();
  const auto proto = type.getProto();
  if (proto.getParameters().size() == 0) return name;
  std::string arguments;
  for (const auto argument : type.getBrandArgumentsAtScope(proto.getId()))
    arguments += (arguments.empty() ? "" : ", ") + type_name(argument);
  return name + "(" + arguments + ")";
}

}  // namespace

std::string type_name(capnp::Type type) {
  switch (type.which()) {
    case schema::Type::VOID:
      return "Void";
    case schema::Type::BOOL:
      return "Bool";
    case schema::Type::INT8:
      return "Int8";
    case schema::Type::INT16:
      return "Int16";
    case schema::Type::INT32:
      return "Int32";
    case schema::Type::INT64:
      return "Int64";
    case schema::Type::UINT8:
      return "UInt8";
    case schema::Type::UINT16:
      return "UInt16";
    case schema::Type::UINT32:
      return "UInt32";
    case schema::Type::UINT64:
      return "UInt64";
    case schema::Type::FLOAT32:
      return "Float32";
    case schema::Type::FLOAT64:
      return "Float64";
    case schema::Type::TEXT:
      return "Text";
    case schema::Type::DATA:
      return "Data";
    case schema::Type::LIST:
      return "List(" + type_name(type.asList().getElementType()) + ")";
    case schema::Type::ENUM:
      return type.asEnum().getUnqualifiedName().cStr();
    case schema::Type::STRUCT:
      return name_of(type.asStruct());
    case schema::Type::INTERFACE:
      return name_of(type.asInterface());
    case schema::Type::ANY_POINTER:
      return "AnyPointer";
  }
  return "?";
}

std::string fields_text(capnp::StructSchema of) {
  std::string text;
  for (const auto field : of.getFields()) {
    text += text.empty() ? "" : ", ";
    text += field.getProto().getName().cStr();
    text += field.getProto().isGroup() ? " :group " + fields_text(field.getType().asStruct())
                                       : " :" + type_name(field.getType());
  }
  return "(" + text + ")";
}

namespace {

/// Of nested lists what is in them.
capnp::Type innermost(capnp::Type type) {
  while (type.isList()) type = type.asList().getElementType();
  return type;
}

class type_lister {
 public:
  void add_fields(capnp::StructSchema of) {
    for (const auto field : of.getFields()) {
      if (field.getProto().isGroup())
        add_fields(field.getType().asStruct());
      else
        add(innermost(wire::item_type(field).value_or(field.getType())));
    }
  }
  std::vector<std::string> take() { return std::move(lines_); }

 private:
  void add(capnp::Type type) {
    if (!type.isStruct() && !type.isEnum()) return;
    const auto name = type_name(type);
    if (lines_.size() >= lines_max || !seen_.insert(name).second) return;
    lines_.push_back(name + " " + (type.isEnum() ? names_text(type.asEnum()) : fields_text(type.asStruct())));
    if (type.isStruct()) add_fields(type.asStruct());
  }
  static std::string names_text(capnp::EnumSchema of) {
    std::string names;
    for (const auto one : of.getEnumerants())
      names.append(names.empty() ? "" : " | ").append(one.getProto().getName().cStr());
    return names;
  }

  static constexpr std::size_t lines_max = 200;
  std::set<std::string> seen_;
  std::vector<std::string> lines_;
};

/// A JSON string that is safe to print, and to paste into a shell between single quotes.
std::string quoted_for_shell(std::string_view text) {
  std::string quoted;
  for (const char byte : json_string(text)) {
    if (byte == '\'')
      quoted += "\\u0027";
    else
      quoted += byte;
  }
  return quoted;
}

/// By name if the enum has that number.
std::string enumerant_json(capnp::EnumSchema type, std::uint16_t number) {
  const auto enumerants = type.getEnumerants();
  if (number >= enumerants.size()) return std::to_string(number);
  return "\"" + wire::text_of(enumerants[number].getProto().getName()) + "\"";
}

/// The field's explicit default value as JSON, if it is a scalar or a text.
std::optional<std::string> default_of(capnp::StructSchema::Field field) {
  const auto proto = field.getProto();
  if (!proto.isSlot() || !proto.getSlot().getHadExplicitDefault()) return std::nullopt;
  const auto value = proto.getSlot().getDefaultValue();
  if (value.isEnum()) return enumerant_json(field.getType().asEnum(), value.getEnum());
  if (value.isText()) return quoted_for_shell(wire::view_of(value.getText()));
  if (value.which() < schema::Value::BOOL || value.which() > schema::Value::FLOAT64) return std::nullopt;
  const double real = value.isFloat32() ? value.getFloat32() : value.isFloat64() ? value.getFloat64() : 0;
  if (std::isnan(real)) return R"("NaN")";
  if (std::isinf(real)) return real > 0 ? R"("Infinity")" : R"("-Infinity")";
  const capnp::DynamicStruct::Reader scalar = value;
  KJ_IF_MAYBE (which, scalar.which()) return kj::str(scalar.get(*which)).cStr();
  return std::nullopt;
}

/// Types can contain themselves, so structs and lists are left empty beyond a depth and a total size.
class example_writer {
 public:
  std::string write(capnp::StructSchema type) && {
    write_struct(type, 0);
    return std::move(text_);
  }

 private:
  static constexpr int depth_max = 4;
  static constexpr std::size_t size_max = 64u << 10;

  /// Of a union, only the first member is written.
  void write_struct(capnp::StructSchema type, int depth) {
    const char* separator = "";
    bool has_union_member = false;
    text_ += '{';
    for (const auto field : type.getFields()) {
      ++fields_visited_;
      const auto proto = field.getProto();
      if (proto.getDiscriminantValue() != schema::Field::NO_DISCRIMINANT &&
          std::exchange(has_union_member, true))
        continue;
      if (field.getType().isAnyPointer() || field.getType().isInterface()) continue;
      text_.append(std::exchange(separator, ", ")).append("\"").append(proto.getName().cStr()).append("\": ");
      if (const auto value = default_of(field))
        text_ += *value;
      else
        write_value(field.getType(), depth);
    }
    text_ += '}';
  }

  void write_value(capnp::Type type, int depth) {
    const bool expands = depth < depth_max && text_.size() + fields_visited_ < size_max;
    if (type.isStruct() && expands) return write_struct(type.asStruct(), depth + 1);
    if (type.isList() && expands) {
      text_ += '[';
      write_value(type.asList().getElementType(), depth + 1);
      text_ += ']';
      return;
    }
    text_ += empty_value(type);
  }

  static std::string empty_value(capnp::Type type) {
    if (type.isVoid()) return "null";
    if (type.isBool()) return "false";
    if (type.isText() || type.isData()) return "\"\"";
    if (type.isList()) return "[]";
    if (type.isStruct()) return "{}";
    return type.isEnum() ? enumerant_json(type.asEnum(), 0) : "0";
  }

  std::string text_;
  std::size_t fields_visited_ = 0;
};

}  // namespace

std::vector<std::string> types_text(const std::vector<capnp::StructSchema>& of) {
  type_lister found;
  for (const auto& each : of) found.add_fields(each);
  return found.take();
}

std::string example_json(capnp::StructSchema of) { return example_writer().write(of); }

}  // namespace troupe::reflection
