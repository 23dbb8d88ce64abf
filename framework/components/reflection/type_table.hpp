// What the converters need to know about the types of a schema, worked out once for each type. Cap'n Proto's
// dynamic API would look it up again for each value, which takes longer than the conversion itself.
//
// value_reader.hpp and value_builder.hpp access messages through these entries.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <capnp/any.h>
#include <capnp/schema.h>

namespace troupe::reflection {

class type_entry;
class type_table;

/// How the values of a type are stored and presented.
enum class value_form : std::uint8_t {
  none,  // Void
  boolean,
  signed_integer,
  unsigned_integer,
  real,
  enumeration,
  text,
  data,
  list,
  structure,   // a struct or a group that has none of the next three forms
  wrapper,     // a `$Troupe.wrapper`, whose only field is the value
  proto_enum,  // a `$Proto.enum`, whose first field is the number, and whose other fields name the values
  map,         // a `Troupe.Map`, whose only field is a list of structs with a key and a value
  opaque,      // an AnyPointer or a capability
};

struct field_entry {
  capnp::StructSchema::Field schema;
  const type_entry* type = nullptr;
  std::string_view name{};  // in JSON
  std::string json_key{};   // `name` with its quotes and the colon
  /// The position in the pointer section, or in the data section in multiples of the type's width.
  std::uint32_t offset = 0;
  std::uint64_t default_bits = 0;
  std::optional<capnp::AnyPointer::Reader> default_pointer{};  // never a null pointer
  /// For a member of a union, the tag that selects it, and the tag's position in multiples of 16 bits.
  std::optional<std::uint16_t> discriminant{};
  std::uint32_t discriminant_offset = 0;
  std::optional<std::int32_t> proto_number{};

  // The results of the functions with these names in type_properties.hpp and annotations.hpp.
  bool has_explicit_default = false;
  bool may_be_absent = false;
  bool is_opaque = false;
  bool is_hidden = false;
  bool is_secret = false;

  /// Returns true for a wrapper that is not optional. Like a number, it always has a value.
  bool is_plain_wrapper() const;
  /// Returns true if null is one of the values of this member of a union, and therefore selects it.
  bool is_nullable_member() const;
};

/// One type. Thread-safe. The members of a struct or an enum are added on first use, because a recursive
/// generic type can have infinitely many. The functions throw `kj::Exception` if the schema is malformed.
class type_entry {
 public:
  /// Use `type_table::of`.
  type_entry(const type_table& owner, capnp::Type type, const type_entry* element_type);

  bool is_struct() const { return form >= value_form::structure && form <= value_form::map; }
  bool is_wrapper() const { return form == value_form::wrapper || form == value_form::proto_enum; }
  bool is_pointer() const { return form >= value_form::text && !is_group; }
  /// Returns the size of a struct in a message, or 0 for a group, which is stored inside its parent.
  std::size_t struct_bytes() const {
    return is_group ? 0 : sizeof(capnp::word) * (std::size_t{data_words} + pointer_count);
  }

  /// Calls `visit` with a zero of `bool` or of the unsigned integer type that has `width` bits.
  /// REQUIRES: `width` is not 0.
  auto visit_width(const auto& visit) const {
    if (width == 1) return visit(false);
    if (width == 8) return visit(std::uint8_t{});
    if (width == 16) return visit(std::uint16_t{});
    if (width == 32) return visit(std::uint32_t{});
    return visit(std::uint64_t{});
  }

  /// Returns the fields of a struct, in the order of its schema.
  std::span<const field_entry> fields() const { return members().fields; }
  /// Returns the JSON names of an enum's values, by number.
  std::span<const std::string_view> enumerants() const { return members().enumerants; }
  /// Returns the index of the field or enumerant with this name in JSON, or else in the schema.
  std::optional<std::uint16_t> find(std::string_view name) const;

  const type_table& table;
  const capnp::Type schema;
  const value_form form;
  const type_entry* const element;  // null unless the type is a list
  std::uint8_t width = 0;           // in bits; 0 unless the type is a number, a Bool or an enum
  std::uint16_t data_words = 0, pointer_count = 0;
  bool is_group = false;
  bool is_proto_message = false;  // see `wire::is_proto_message`

 private:
  struct member_lists {
    std::vector<field_entry> fields;
    std::vector<std::string_view> enumerants;
    std::unordered_map<std::string_view, std::uint16_t> indexes;
  };
  const member_lists& members() const {
    if (!has_members_.load(std::memory_order_acquire)) add_members();
    return members_;
  }
  void add_members() const;

  mutable std::mutex mutex_;  // held while `members_` is written
  mutable std::atomic<bool> has_members_ = false;
  mutable member_lists members_;
};

/// Thread-safe. The schemas of the types must outlive the table, and the table must outlive its entries'
/// users.
class type_table {
 public:
  /// Takes a lock, so keep the result if it is needed often.
  const type_entry& of(capnp::Type type) const;
  const field_entry& of(capnp::StructSchema::Field field) const {
    return of(field.getContainingStruct()).fields()[field.getIndex()];
  }

 private:
  struct type_hash {
    std::size_t operator()(capnp::Type type) const { return type.hashCode(); }
  };
  mutable std::mutex mutex_;
  mutable std::unordered_map<capnp::Type, type_entry, type_hash> entries_;
};

inline bool field_entry::is_plain_wrapper() const { return type->is_wrapper() && !may_be_absent; }

inline bool field_entry::is_nullable_member() const {
  return !is_plain_wrapper() && (type->form == value_form::none || type->is_pointer());
}

}  // namespace troupe::reflection
