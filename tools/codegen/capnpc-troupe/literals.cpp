#include "literals.hpp"

#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <string_view>

#include <capnp/message.h>

namespace troupe::capnpc {

namespace {

// Octal escapes have at most three digits, so unlike hexadecimal ones they cannot swallow the next character.
std::string string_literal(std::string_view bytes) {
  std::string text = "\"";
  for (const char character : bytes) {
    std::array<char, 5> escape{};
    std::snprintf(escape.data(), escape.size(), "\\%03o", static_cast<unsigned char>(character));
    const bool is_plain = character >= ' ' && character <= '~' &&
                          std::string_view("\"\\?$:").find(character) == std::string_view::npos;
    text += is_plain ? std::string(1, character) : escape.data();
  }
  return text + "\"";
}

template <class Float>
std::string float_literal(Float value, const std::string& type) {
  const auto limits = "std::numeric_limits<" + type + ">::";
  if (std::isnan(value)) return limits + "quiet_NaN()";
  if (std::isinf(value)) return (value < 0 ? "-" : "") + limits + "infinity()";
  std::array<char, 32> buffer{};
  std::string text(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), value).ptr);
  if (text.find_first_of(".e") == std::string::npos) text += ".0";
  return sizeof value == sizeof(float) ? text + "F" : text;
}

/// Returns an expression that decodes an embedded copy of `value`.
std::string embedded_literal(capnp::AnyPointer::Reader value, const std::string& type) {
  capnp::MallocMessageBuilder message(static_cast<capnp::uint>(value.targetSize().wordCount + 1));
  message.getRoot<capnp::AnyPointer>().set(value);
  const auto segment = message.getSegmentsForOutput()[0].asChars();
  return "::troupe::detail::embedded_value(std::string_view" +
         sized_literal({segment.begin(), segment.size()}) + ").as<" + type + ">()";
}

/// Every value that is not a scalar is the first pointer of its `schema::Value`.
capnp::AnyPointer::Reader pointer_of(schema::Value::Reader value) {
  const auto pointers = capnp::AnyStruct::Reader(value).getPointerSection();
  return pointers.size() > 0 ? pointers[0] : capnp::AnyPointer::Reader();
}

bool is_nonempty_pointer(schema::Value::Reader value) {
  if (value.isText()) return value.getText().size() > 0;
  if (value.isData()) return value.getData().size() > 0;
  if (value.isList()) return value.getList().getAs<capnp::AnyList>().size() > 0;
  return value.isStruct() && !value.getStruct().isNull();
}

std::int64_t signed_value(schema::Value::Reader value) {
  if (value.isInt8()) return value.getInt8();
  if (value.isInt16()) return value.getInt16();
  return value.isInt32() ? value.getInt32() : value.getInt64();
}

}  // namespace

std::string sized_literal(std::string_view bytes) {
  return "(" + string_literal(bytes) + ", " + std::to_string(bytes.size()) + ")";
}

std::uint64_t bits_of(schema::Value::Reader value) {
  switch (value.which()) {
    case schema::Value::BOOL:
      return value.getBool();
    case schema::Value::INT8:
      return static_cast<std::uint8_t>(value.getInt8());
    case schema::Value::INT16:
      return static_cast<std::uint16_t>(value.getInt16());
    case schema::Value::INT32:
      return static_cast<std::uint32_t>(value.getInt32());
    case schema::Value::INT64:
      return static_cast<std::uint64_t>(value.getInt64());
    case schema::Value::UINT8:
      return value.getUint8();
    case schema::Value::UINT16:
      return value.getUint16();
    case schema::Value::UINT32:
      return value.getUint32();
    case schema::Value::UINT64:
      return value.getUint64();
    case schema::Value::FLOAT32:
      return std::bit_cast<std::uint32_t>(value.getFloat32());
    case schema::Value::FLOAT64:
      return std::bit_cast<std::uint64_t>(value.getFloat64());
    case schema::Value::ENUM:
      return value.getEnum();
    default:
      return 0;
  }
}

std::size_t pointer_bytes_of(schema::Value::Reader value) {
  return is_nonempty_pointer(value) ? (pointer_of(value).targetSize().wordCount + 1) * sizeof(capnp::word)
                                    : 0;
}

std::string literal_of(schema::Value::Reader value, capnp::Type type, const value_names& names) {
  const auto cpp_type = names.type_of(type);
  if (value.isBool()) return value.getBool() ? "true" : "false";
  if (value.isFloat32()) return float_literal(value.getFloat32(), cpp_type);
  if (value.isFloat64()) return float_literal(value.getFloat64(), cpp_type);
  if (value.isEnum() && names.has_value_type(type.asEnum().getProto().getId()))
    return cpp_type + "::" + value_identifier(type.asEnum().getEnumerants()[value.getEnum()].getProto());
  if (value.which() >= schema::Value::INT8 && value.which() <= schema::Value::INT64)
    return signed_value(value) == INT64_MIN ? "INT64_MIN" : std::to_string(signed_value(value));
  if (value.isEnum() || (value.which() >= schema::Value::UINT8 && value.which() <= schema::Value::UINT64))
    return std::to_string(bits_of(value)) + (bits_of(value) > INT64_MAX ? "U" : "");
  if (!value.isText()) return embedded_literal(pointer_of(value), cpp_type);
  const std::string_view text(value.getText().begin(), value.getText().size());
  return text.find('\0') == std::string_view::npos ? string_literal(text)
                                                   : "std::string" + sized_literal(text);
}

}  // namespace troupe::capnpc
