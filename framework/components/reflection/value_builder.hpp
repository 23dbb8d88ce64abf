// Writes the values of a message through the entries of a `type_table`. The functions throw `kj::Exception`
// if the schema places a field outside its struct, or if a value is too large for Cap'n Proto.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <variant>

#include <capnp/any.h>

#include "reflection/type_table.hpp"

namespace troupe::reflection {

class value_builder;

/// In these functions, `field` may also belong to a group of the struct.
class struct_builder {
 public:
  struct_builder(const type_entry& type, capnp::AnyStruct::Builder fields) : type_(&type), fields_(fields) {}

  const type_entry& type() const { return *type_; }
  /// Returns the place of `field`. Selects it if it is in a union.
  value_builder operator[](const field_entry& field);
  /// Resets `field` to its default. Selects it if it is in a union.
  void clear(const field_entry& field);
  /// Resets all fields, and selects the first member of the union.
  void clear();

 private:
  const type_entry* type_;
  capnp::AnyStruct::Builder fields_;
};

class list_builder {
 public:
  list_builder(const type_entry& element, capnp::AnyList::Builder list) : element_(&element), list_(list) {}

  /// REQUIRES: `index` is less than the size of the list.
  value_builder operator[](std::uint32_t index);

 private:
  const type_entry* element_;
  capnp::AnyList::Builder list_;
};

/// The place of one value: a field, an element of a list, or an untyped pointer such as a stream item. Each
/// function REQUIRES a type of the form that its comment names.
class value_builder {
 public:
  /// REQUIRES: `type.is_pointer()`.
  value_builder(const type_entry& type, capnp::AnyPointer::Builder pointer) : type_(&type), place_(pointer) {}

  const type_entry& type() const { return *type_; }

  // A number, a Bool or an enum. Bits beyond its width are ignored.
  void set_bits(std::uint64_t bits);
  /// REQUIRES: `number` is infinite, NaN, or within the range of the type.
  void set_real(double number);

  // Text or Data.
  std::span<char> init_bytes(std::size_t size);
  void set_bytes(std::string_view bytes) { bytes.copy(init_bytes(bytes.size()).data(), bytes.size()); }

  // A list.
  list_builder init_list(std::uint32_t size);

  // A struct.
  struct_builder init_struct();
  // A wrapper or a map.
  value_builder init_only_field() { return init_struct()[type_->fields().front()]; }

 private:
  friend struct_builder;
  friend list_builder;
  struct data_field {
    kj::byte* first_byte = nullptr;
    std::uint8_t first_bit = 0;
    std::uint64_t default_bits = 0;
  };
  struct data_element {
    capnp::AnyList::Builder list;
    std::uint32_t index;
  };
  /// A `struct_builder` is a group or an element of a list, which exists already.
  using place = std::variant<data_field, data_element, capnp::AnyPointer::Builder, struct_builder>;
  value_builder(const place& where, const type_entry& type) : type_(&type), place_(where) {}

  const type_entry* type_;
  place place_;
};

}  // namespace troupe::reflection
