// Reads the values of a message through the entries of a `type_table`.
//
// The message may be untrusted: Cap'n Proto still checks every pointer, and throws `kj::Exception` if one is
// malformed. A struct may be shorter than its schema, because an older version has written it.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <string>
#include <string_view>
#include <variant>

#include <capnp/any.h>

#include <troupe/values.hpp>

#include "proto_layout/layout_converter.hpp"
#include "reflection/type_table.hpp"

namespace troupe::reflection {

/// A view of one value. Each function REQUIRES a type of the form that its comment names.
class value_reader {
 public:
  /// A null `pointer` reads as an empty value. REQUIRES: `type.is_pointer()`.
  value_reader(const type_entry& type, capnp::AnyPointer::Reader pointer);
  value_reader(const type_entry& type, capnp::AnyStruct::Reader fields) : type_(&type), content_(fields) {}

  const type_entry& type() const { return *type_; }

  // A number, a Bool or an enum.
  std::uint64_t bits() const { return std::get<std::uint64_t>(content_); }
  std::int64_t as_signed() const {
    return static_cast<std::int64_t>(bits() << (64 - type_->width)) >> (64 - type_->width);
  }
  double as_real() const {
    return type_->width == 32 ? double{std::bit_cast<float>(static_cast<std::uint32_t>(bits()))}
                              : std::bit_cast<double>(bits());
  }

  // Text or Data.
  std::string_view bytes() const { return std::get<std::string_view>(content_); }

  // A list.
  std::uint32_t size() const { return std::get<capnp::AnyList::Reader>(content_).size(); }
  value_reader operator[](std::uint32_t index) const;

  // A struct. `field` may also belong to one of its groups.
  const capnp::AnyStruct::Reader& as_struct() const { return std::get<capnp::AnyStruct::Reader>(content_); }
  /// Returns false if `field` is in a union that has selected another member.
  bool is_active(const field_entry& field) const {
    return !field.discriminant || stored_bits(field.discriminant_offset, 16) == *field.discriminant;
  }
  bool is_null(const field_entry& field) const { return field.type->is_pointer() && pointer(field).isNull(); }
  /// Returns true if `field` is a null pointer, or a number, a Bool or an enum that has its default value.
  bool is_unset(const field_entry& field) const {
    return field.type->width > 0 ? stored_bits(field.offset, field.type->width) == 0 : is_null(field);
  }
  /// Returns the field's value, or its default. REQUIRES: `is_active(field)`.
  value_reader get(const field_entry& field) const {
    const auto& type = *field.type;
    if (type.is_group) return {type, as_struct()};
    if (!type.is_pointer()) return {type, stored_bits(field.offset, type.width) ^ field.default_bits};
    const auto stored = pointer(field);
    return {type, field.default_pointer && stored.isNull() ? *field.default_pointer : stored};
  }

  // A wrapper.
  value_reader unwrapped() const { return get(type_->fields().front()); }

 private:
  value_reader(const type_entry& type, std::uint64_t bits) : type_(&type), content_(bits) {}

  capnp::AnyPointer::Reader pointer(const field_entry& field) const {
    const auto pointers = capnp::AnyStruct::Reader(as_struct()).getPointerSection();
    return field.offset < pointers.size() ? pointers[field.offset] : capnp::AnyPointer::Reader();
  }
  std::uint64_t stored_bits(std::uint32_t offset, std::uint8_t width) const {
    const auto data = capnp::AnyStruct::Reader(as_struct()).getDataSection();
    const auto bit = std::size_t{offset} * width;
    if (width == 0 || bit + width > data.size() * 8) return 0;
    std::uint64_t word = 0;
    std::memcpy(&word, &data[bit / 8], (width + 7u) / 8);
    return width == 1 ? word >> bit % 8 & 1 : word;
  }

  const type_entry* type_;
  std::variant<std::uint64_t, std::string_view, capnp::AnyList::Reader, capnp::AnyStruct::Reader> content_;
};

/// The key of a map entry. A string points into the message.
using map_key = std::variant<bool, std::int64_t, std::uint64_t, std::string_view>;

/// Returns a key as JSON spells it, without quotes or escapes.
std::string key_text(const map_key& key);

/// A `Troupe.Map` in a message, with its keys sorted and its duplicates resolved.
struct map_index {
  /// Reads all keys. REQUIRES: `map` has the form `map`.
  explicit map_index(const value_reader& map);

  value_reader value_at(std::uint32_t position) const {
    return entries[position].get(entries.type().element->fields()[1]);
  }

  value_reader entries;                        // includes duplicates
  std::map<map_key, std::uint32_t> positions;  // of the last entry that has each key
};

/// Parses the unknown fields of the imported messages within one value. An older version has put there the
/// fields that it did not know. Not thread-safe.
class unknown_field_reader {
 public:
  /// Returns a copy of `message` with those fields in their places, or an empty value if it has none.
  /// REQUIRES: its type `is_proto_message`.
  opaque_value parse(const value_reader& message);

 private:
  std::map<const type_entry*, proto_layout::unknown_field_parser> parsers_;
  detail::decode_budget budget_{0};
};

}  // namespace troupe::reflection
