#include "reflection/schema_text.hpp"

#include <cmath>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>

#include <capnp/dynamic.h>
#include <capnp/schema.capnp.h>

#include "base/json_writer.hpp"
#include "reflection/json_mapping.hpp"
#include "wire/annotations.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace schema = capnp::schema;

namespace {

class type_lister {
 public:
  void add_fields(capnp::StructSchema type) {
    for (const auto field : wire::visible_fields(type)) {
      if (field.getProto().isGroup())
        add_fields(field.getType().asStruct());
      else if (const auto details = wire::error_type(field))
        add(*details);
      else
        add(innermost_type(wire::item_type(field).value_or(field.getType())));
    }
  }
  std::vector<std::string> take() { return std::move(lines_); }

 private:
  void add(capnp::Type type) {
    if (const auto map = typed_map_of(type)) return add(innermost_type(map->value.getType()));
    const bool is_enum = type.isEnum() || wire::is_proto_enum(type);
    if (const auto wrapped = wire::wrapped_value(type); wrapped && !is_enum) return add(wrapped->getType());
    if (!type.isStruct() && !type.isEnum()) return;
    const auto name = type_name(type);
    if (lines_.size() >= max_lines || !seen_.insert(name).second) return;
    lines_.push_back(name + " " + (is_enum ? format_enumerants(type) : fields_text(type.asStruct())));
    if (!is_enum) add_fields(type.asStruct());
  }
  static std::string format_enumerants(capnp::Type type) {
    std::string names;
    const auto append = [&](auto value) {
      names.append(names.empty() ? "" : " | ").append(value.getProto().getName().cStr());
    };
    if (type.isEnum())
      for (const auto enumerant : type.asEnum().getEnumerants()) append(enumerant);
    else
      for (const auto value : type.asStruct().getFields())
        if (wire::proto_number(value)) append(value);
    return names;
  }

  static constexpr std::size_t max_lines = 200;
  std::set<std::string> seen_;
  std::vector<std::string> lines_;
};

/// Returns a JSON string that is safe to print, and to paste into a shell between single quotes.
std::string quoted_for_shell(std::string_view text) {
  std::string quoted;
  for (const char byte : json_string(text)) quoted += byte == '\'' ? "\\u0027" : std::string(1, byte);
  return quoted;
}

/// Returns the enumerant's name as JSON, or its number if the enum does not define it.
std::string enumerant_json(capnp::EnumSchema type, std::uint16_t number) {
  const auto enumerants = type.getEnumerants();
  if (number >= enumerants.size()) return std::to_string(number);
  return quoted_for_shell(json_name(enumerants[number].getProto()));
}

/// Returns the field's explicit default as JSON, or nullopt if it has none or is not a scalar or a string.
std::optional<std::string> default_value_json(capnp::StructSchema::Field field) {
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
  KJ_IF_MAYBE (member, scalar.which()) return kj::str(scalar.get(*member)).cStr();
  return std::nullopt;
}

/// Writes example JSON for a struct. Types can be recursive, so structs and lists are left empty beyond a
/// maximum depth and output size.
class example_writer {
 public:
  std::string write(capnp::StructSchema type) && {
    write_value(type, 0);
    return std::move(text_);
  }

 private:
  static constexpr int max_depth = 5;
  static constexpr std::size_t max_size = 64u << 10;

  /// Writes a JSON object with an example value for each field. Of a union, only the first member is written.
  void write_struct(capnp::StructSchema type, int depth) {
    const char* separator = "";
    bool has_union_member = false;
    text_ += '{';
    for (const auto field : wire::visible_fields(type)) {
      ++fields_visited_;
      const auto proto = field.getProto();
      if (is_union_member(proto) && std::exchange(has_union_member, true)) continue;
      if (is_opaque(field.getType())) continue;
      text_.append(std::exchange(separator, ", ")).append(quoted_for_shell(json_name(proto))).append(": ");
      if (const auto value = default_value_json(field))
        text_ += *value;
      else
        write_value(field.getType(), depth);
    }
    text_ += '}';
  }

  void write_map(const wire::map_fields& map, int depth) {
    const auto wrapped = wire::wrapped_value(map.key.getType());
    text_ += "{\"" + (wrapped ? empty_value(wrapped->getType()) : "key") + "\": ";
    write_value(map.value.getType(), depth);
    text_ += '}';
  }

  void write_value(capnp::Type type, int depth) {
    if (wire::is_proto_enum(type) && type.asStruct().getFields().size() > 1) {
      text_ += quoted_for_shell(json_name(type.asStruct().getFields()[1].getProto()));
      return;
    }
    if (const auto wrapped = wire::wrapped_value(type)) type = wrapped->getType();
    const bool can_expand = depth < max_depth && text_.size() + fields_visited_ < max_size;
    if (const auto map = typed_map_of(type); map && can_expand) return write_map(*map, depth + 1);
    if (type.isStruct() && can_expand) return write_struct(type.asStruct(), depth + 1);
    if (type.isList() && can_expand) {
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

std::vector<std::string> types_text(const std::vector<capnp::StructSchema>& roots) {
  type_lister lister;
  for (const auto& root : roots) lister.add_fields(root);
  return lister.take();
}

std::string example_json(capnp::StructSchema type) { return example_writer().write(type); }

}  // namespace troupe::reflection
