// A fast check that a field is not set. Most fields of a typical message are not, and Cap'n Proto's dynamic
// API would look up the type of each one.
#pragma once

#include <cstdint>
#include <optional>

#include <capnp/any.h>
#include <capnp/schema.h>

namespace troupe::protobuf {

class unset_check {
 public:
  /// Creates a check that never finds the field unset.
  unset_check() = default;
  explicit unset_check(capnp::StructSchema::Field field);

  /// For a member of a union, returns true if another member is active. For any other field, returns true if
  /// it is stored as zero or as a null pointer. `owner` is the struct that stores the field.
  bool is_unset_in(capnp::AnyStruct::Reader owner) const;
  /// Returns the field's position in the pointer section, if it is a pointer outside any union.
  std::optional<std::uint32_t> pointer_index() const {
    return kind_ == evidence::null_pointer ? std::optional(offset_) : std::nullopt;
  }

 private:
  enum class evidence : std::uint8_t { none, null_pointer, zero_bits, other_member };

  evidence kind_ = evidence::none;
  std::uint8_t width_ = 0;          // in bits
  std::uint16_t discriminant_ = 0;  // of the field
  std::uint32_t offset_ = 0;        // in pointers, or in multiples of `width_`
};

}  // namespace troupe::protobuf
