#include "gateway/protobuf/conversion.hpp"

#include <cstdint>
#include <cstring>

#include "base/utf8.hpp"

namespace troupe::protobuf {

namespace {

std::string path_text(const value_path& path) {
  const auto prefix = path.parent != nullptr ? path_text(*path.parent) : std::string();
  if (path.index) return prefix + "[" + std::to_string(*path.index) + "]";
  return prefix + (prefix.empty() ? "" : ".") + std::string(path.name);
}

bool starts_with_ascii_word(std::string_view text) {
  std::uint64_t word = 0;
  if (text.size() < sizeof(word)) return false;
  std::memcpy(&word, text.data(), sizeof(word));
  return (word & 0x8080'8080'8080'8080) == 0;
}

}  // namespace

wire_type wire_type_of(const value_type& type) {
  if (type.integers == integer_encoding::fixed)
    return type.source.isInt32() || type.source.isUInt32() ? wire_type::fixed32 : wire_type::fixed64;
  switch (type.source.which()) {
    case capnp::schema::Type::FLOAT32:
      return wire_type::fixed32;
    case capnp::schema::Type::FLOAT64:
      return wire_type::fixed64;
    case capnp::schema::Type::VOID:
    case capnp::schema::Type::TEXT:
    case capnp::schema::Type::DATA:
    case capnp::schema::Type::LIST:
    case capnp::schema::Type::STRUCT:
      return wire_type::delimited;
    default:
      return wire_type::varint;
  }
}

void value_path::fail(const std::string& problem) const {
  const auto text = path_text(*this);
  throw conversion_failure{(text.empty() ? "the message" : text) + " " + problem};
}

void value_path::require_utf8(std::string_view text) const {
  for (auto rest = text; !rest.empty();) {
    const auto sequence =
        starts_with_ascii_word(rest) ? utf8_sequence{sizeof(std::uint64_t), true} : first_utf8_sequence(rest);
    if (!sequence.is_valid)
      fail("is not valid UTF-8 at byte " + std::to_string(text.size() - rest.size()) +
           ", which protobuf requires of a string; use Data for arbitrary bytes");
    rest.remove_prefix(sequence.size);
  }
}

}  // namespace troupe::protobuf
