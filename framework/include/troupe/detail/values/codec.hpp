// Converts between value types and Cap'n Proto's encoding (https://capnproto.org/encoding.html).
//
// Reading throws `kj::Exception` if the message does not match the type, or exceeds the `decode_budget`.
// Writing throws `std::length_error` if the value cannot fit into a message.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <capnp/any.h>

#include <troupe/detail/values/function_ref.hpp>
#include <troupe/detail/values/traits.hpp>
#include <troupe/values.hpp>

namespace troupe::detail {

/// Fills in a message, or a part of one.
using write_function = function_ref<void(capnp::AnyPointer::Builder)>;

/// Limits the memory of a decoded value. A list element takes the full size of its C++ type even if it has
/// only one byte on the wire, so a hostile message could otherwise grow a thousandfold.
class decode_budget {
 public:
  /// How much larger than its message a value may be.
  static constexpr std::size_t max_growth_bytes = 64u << 20;

  /// How many words and pointers a struct may have beyond those that this program knows. All elements of a
  /// list have the size of the largest, so one huge element would otherwise enlarge all others.
  static constexpr std::size_t max_unknown_words = 64;

  explicit decode_budget(std::size_t message_bytes) : limit_(message_bytes + max_growth_bytes) {}
  /// Returns a budget without a limit, for data that this program or the actor store has produced.
  static decode_budget unlimited() { return decode_budget(SIZE_MAX / 2); }

  /// Call this before allocating. Throws `kj::Exception` with the type OVERLOADED if the limit is exceeded.
  void charge(std::size_t size) {
    if ((used_ += size) > limit_) throw_exceeded();
  }
  std::size_t used() const { return used_; }
  bool is_unlimited() const { return limit_ > SIZE_MAX / 2; }

  /// If false, an imported struct is malformed if a known field is among its unknown ones. Clear it if other
  /// code reads the same message in place, because that code would not see the field.
  bool may_parse_unknown_fields = true;

 private:
  [[noreturn]] void throw_exceeded() const;

  std::size_t limit_;
  std::size_t used_ = 0;
};

using read_function = function_ref<void(capnp::AnyPointer::Reader, decode_budget&)>;

/// Reads into `value`, which must be default-constructed.
template <class T>
void read_pointer(capnp::AnyPointer::Reader source, T& value, decode_budget& budget);
template <class T>
void write_pointer(capnp::AnyPointer::Builder target, const T& value);

// --- Scalars -------------------------------------------------------------------------------------------

template <scalar T>
inline constexpr unsigned bit_width_of = std::same_as<T, bool> ? 1 : 8 * sizeof(T);
template <scalar T>
inline constexpr std::uint64_t mask_of = ~std::uint64_t{0} >> (64 - bit_width_of<T>);

template <scalar T>
std::uint64_t to_bits(T value) {
  std::uint64_t bits = 0;
  std::memcpy(&bits, &value, sizeof value);
  return bits;
}
template <scalar T>
T from_bits(std::uint64_t bits) {
  T value;
  std::memcpy(&value, &bits, sizeof value);
  return value;
}

/// The element type of the Cap'n Proto list that holds a `std::vector<T>`.
template <scalar T>
using list_element =
    typename std::conditional_t<std::is_enum_v<T>, std::underlying_type<T>, std::type_identity<T>>::type;

// --- Reading -------------------------------------------------------------------------------------------

/// The visitor that reads a struct's fields. It notes what they cover; everything else is an unknown field.
class struct_reader {
 public:
  /// `data` and `is_pointer_read` are zeroed scratch space, with the sizes of the sections that `visit` uses.
  struct_reader(capnp::AnyStruct::Reader source, std::span<std::uint64_t> data,
                std::span<bool> is_pointer_read, decode_budget& budget);

  template <class T>
  void scalar(const field_info& field, T& value) {
    const auto bit = std::size_t{field.offset} * bit_width_of<T>;
    auto& word = unread_data_[bit / 64];
    value = from_bits<T>(((word >> bit % 64) ^ field.default_bits) & mask_of<T>);
    word &= ~(mask_of<T> << bit % 64);
  }
  template <class T>
  void pointer(const field_info& field, T& value) {
    is_pointer_read_[field.offset] = true;
    if (field.offset < pointers_.size() && !pointers_[field.offset].isNull()) {
      if (field.default_bytes != 0) value = T();
      read_pointer(pointers_[field.offset], value, budget_);
    } else if (field.default_bytes != 0) {
      budget_.charge(field.default_bytes);
    } else if constexpr (generated_struct<T>) {
      read_pointer({}, value, budget_);  // only to charge for the defaults of its fields
    }
  }
  template <class T>
  void group(const field_info&, T& value) {
    value_traits<T>::visit(value, *this);
  }
  template <class... Members>
  void choice(const field_info& field, std::variant<Members...>& value) {
    std::uint16_t discriminant = 0;
    scalar(field, discriminant);
    select<0>(discriminant, value);
  }

  /// Returns the parts of the struct that no field has covered.
  unknown_fields unread() const;

 private:
  template <std::size_t Index, class Variant>
  void select(std::uint16_t discriminant, Variant& value) {
    if constexpr (Index + 1 == std::variant_size_v<Variant>)
      value.template emplace<Index>(unknown_member{discriminant});
    else if (discriminant == Index)
      group({}, value.template emplace<Index>());
    else
      select<Index + 1>(discriminant, value);
  }
  bool is_unread(capnp::uint pointer_index) const;

  kj::ArrayPtr<const kj::byte> data_;
  capnp::List<capnp::AnyPointer>::Reader pointers_;
  std::span<std::uint64_t> unread_data_;  // the known part of `data_`, in which each read clears its bits
  std::span<bool> is_pointer_read_;
  decode_budget& budget_;
};

void read_blob(capnp::AnyPointer::Reader source, std::string& value, decode_budget& budget);
void read_blob(capnp::AnyPointer::Reader source, byte_vector& value, decode_budget& budget);
/// Returns a view of any list as a list of structs, whose first field is the element if it is not a struct.
capnp::List<capnp::AnyStruct>::Reader read_elements(capnp::AnyPointer::Reader source);
/// Returns a null pointer if the struct has too few pointers.
capnp::AnyPointer::Reader pointer_at(capnp::AnyStruct::Reader source, capnp::uint index);

template <generated_struct T>
void read_fields(capnp::AnyStruct::Reader source, T& value, decode_budget& budget) {
  std::array<std::uint64_t, value_traits<T>::layout.data_words> data{};
  std::array<bool, value_traits<T>::layout.pointers> is_pointer_read{};
  struct_reader reader(source, data, is_pointer_read, budget);
  value_traits<T>::visit(value, reader);
  value.unknown_fields = reader.unread();
}

template <generated_struct T>
void read_struct(capnp::AnyStruct::Reader source, T& value, decode_budget& budget) {
  if constexpr (has_compiled_codec<T>)
    value_traits<T>::read(source, value, budget);
  else
    read_fields(source, value, budget);
}

/// Reads a `$Troupe.wrapper`.
template <scalar T>
void read_struct(capnp::AnyStruct::Reader source, T& value, decode_budget& budget) {
  std::uint64_t data = 0;
  struct_reader(source, {&data, 1}, {}, budget).scalar({}, value);
}

/// Reads a `Troupe.Map`.
template <map_type T>
void read_struct(capnp::AnyStruct::Reader source, T& value, decode_budget& budget) {
  constexpr std::size_t node_bytes = sizeof(typename T::value_type) + 4 * sizeof(void*);
  for (const auto entry : read_elements(pointer_at(source, 0))) {
    budget.charge(node_bytes);
    typename T::key_type key{};
    typename T::mapped_type mapped{};
    read_pointer(pointer_at(entry, 0), key, budget);
    read_pointer(pointer_at(entry, 1), mapped, budget);
    value.insert_or_assign(value.end(), std::move(key), std::move(mapped));
  }
}

template <class T>
void read_list(capnp::AnyPointer::Reader source, std::vector<T>& values, decode_budget& budget) {
  if constexpr (scalar<T>) {
    const auto elements = source.getAs<capnp::List<list_element<T>>>();
    budget.charge(std::size_t{elements.size()} * bit_width_of<T> / 8);
    values.resize(elements.size());
    for (capnp::uint i = 0; i < elements.size(); ++i) values[i] = static_cast<T>(elements[i]);
  } else {
    const auto elements = read_elements(source);
    budget.charge(elements.size() * sizeof(T));
    values.reserve(elements.size());
    for (const auto element : elements) {
      auto& value = values.emplace_back();  // one at a time, because its default fields may allocate
      if constexpr (generated_struct<T> || map_type<T>)
        read_struct(element, value, budget);
      else if constexpr (!std::same_as<T, std::monostate>)
        read_pointer(pointer_at(element, 0), value, budget);
    }
  }
}

template <class T>
void read_pointer(capnp::AnyPointer::Reader source, T& value, decode_budget& budget) {
  if constexpr (std::same_as<T, std::string> || std::same_as<T, byte_vector>) {
    read_blob(source, value, budget);
  } else if constexpr (std::same_as<T, opaque_value>) {
    budget.charge(source.targetSize().wordCount * sizeof(capnp::word));
    value = opaque_value(source);
  } else if constexpr (nullable<T>) {
    if (source.isNull()) return;
    if constexpr (is_instance_of<T, box>) budget.charge(sizeof(typename T::value_type));
    read_pointer(source, value.emplace(), budget);
  } else if constexpr (list_type<T>) {
    read_list(source, value, budget);
  } else {
    read_struct(source.getAs<capnp::AnyStruct>(), value, budget);
  }
}

// --- Writing -------------------------------------------------------------------------------------------

/// The visitor that writes a struct's fields.
class struct_writer {
 public:
  explicit struct_writer(capnp::AnyStruct::Builder target)
      : data_(target.getDataSection()), pointers_(target.getPointerSection()) {}

  /// Call this before writing the fields. REQUIRES: the target has the size that `size_with` returns.
  void restore(const unknown_fields& unknown);

  template <class T>
  void scalar(const field_info& field, T value) {
    const auto bit = std::size_t{field.offset} * bit_width_of<T>;
    std::uint64_t word = 0;
    std::memcpy(&word, data_.begin() + bit / 64 * 8, 8);
    word &= ~(mask_of<T> << bit % 64);
    word |= (to_bits(value) ^ field.default_bits) << bit % 64;
    std::memcpy(data_.begin() + bit / 64 * 8, &word, 8);
  }
  /// An empty string or list is not written as a null pointer, because JSON would then omit the field.
  template <class T>
  void pointer(const field_info& field, const T& value) {
    write_pointer(pointers_[field.offset], value);
  }
  template <class T>
  void group(const field_info&, const T& value) {
    value_traits<T>::visit(value, *this);
  }
  template <class... Members>
  void choice(const field_info& field, const std::variant<Members...>& value) {
    if (const auto* const unknown = std::get_if<unknown_member>(&value))
      return scalar(field, unknown->discriminant);
    scalar(field, static_cast<std::uint16_t>(value.index()));
    (write_member(std::get_if<Members>(&value)), ...);
  }

 private:
  template <class Member>
  void write_member(const Member* member) {
    if constexpr (generated_type<Member>)
      if (member != nullptr) group({}, *member);
  }

  kj::ArrayPtr<kj::byte> data_;
  capnp::List<capnp::AnyPointer>::Builder pointers_;
};

void write_blob(capnp::AnyPointer::Builder target, std::string_view text);
void write_blob(capnp::AnyPointer::Builder target, std::span<const std::byte> data);
/// Converts the size of a list or a blob. Throws `std::length_error` if Cap'n Proto cannot encode it.
capnp::uint checked_size(std::size_t size);
/// Returns `known`, enlarged as far as the unknown fields need.
struct_layout size_with(struct_layout known, const unknown_fields& unknown);
/// Creates a list of `count` structs of the size `needed`. Throws `std::length_error` if unknown fields would
/// add more than `decode_budget::max_growth_bytes`, as they could if a hostile peer had sent one element.
capnp::List<capnp::AnyStruct>::Builder init_elements(capnp::AnyPointer::Builder target, std::size_t count,
                                                     struct_layout known, struct_layout needed);

/// Returns the size of a struct that can hold all of `values`.
template <class T>
struct_layout size_of(std::span<const T> values) {
  if constexpr (generated_struct<T>) {
    auto size = value_traits<T>::layout;
    for (const auto& value : values)
      if (value.unknown_fields.content) size = size_with(size, value.unknown_fields);
    return size;
  } else {
    return {.data_words = scalar<T>, .pointers = map_type<T>};
  }
}

template <class T>
void write_fields(capnp::AnyStruct::Builder target, const T& value) {
  struct_writer writer(target);
  if constexpr (scalar<T>) {
    writer.scalar({}, value);
  } else if constexpr (map_type<T>) {
    constexpr struct_layout entry_size{.pointers = 2};
    auto entries = init_elements(target.getPointerSection()[0], value.size(), entry_size, entry_size);
    for (capnp::uint i = 0; const auto& [key, mapped] : value) {
      struct_writer entry(entries[i++]);
      entry.pointer({.offset = 0}, key);
      entry.pointer({.offset = 1}, mapped);
    }
  } else {
    static_assert(generated_struct<T>, "this is not a value type; declare a struct in a schema");
    if (value.unknown_fields.content) writer.restore(value.unknown_fields);
    value_traits<T>::visit(value, writer);
  }
}

template <class T>
void write_struct(capnp::AnyStruct::Builder target, const T& value) {
  if constexpr (has_compiled_codec<T>)
    value_traits<T>::write(target, value);
  else
    write_fields(target, value);
}

template <class T>
void write_list(capnp::AnyPointer::Builder target, const std::vector<T>& values) {
  const auto count = checked_size(values.size());
  if constexpr (scalar<T>) {
    auto elements = target.initAs<capnp::List<list_element<T>>>(count);
    for (capnp::uint i = 0; i < count; ++i) elements.set(i, static_cast<list_element<T>>(values[i]));
  } else if constexpr (std::same_as<T, std::monostate>) {
    target.initAs<capnp::List<capnp::Void>>(count);
  } else if constexpr (generated_struct<T> || map_type<T>) {
    auto elements = init_elements(target, count, size_of<T>({}), size_of<T>(values));
    for (capnp::uint i = 0; i < count; ++i) write_struct(elements[i], values[i]);
  } else {
    auto list = target.initAsAnyList(capnp::ElementSize::POINTER, count);
    auto elements = list.template as<capnp::List<capnp::AnyPointer>>();
    for (capnp::uint i = 0; i < count; ++i) write_pointer(elements[i], values[i]);
  }
}

template <class T>
void write_pointer(capnp::AnyPointer::Builder target, const T& value) {
  if constexpr (requires { write_blob(target, value); }) {
    write_blob(target, value);
  } else if constexpr (std::same_as<T, opaque_value>) {
    target.set(value.reader());
  } else if constexpr (nullable<T>) {
    value ? write_pointer(target, *value) : target.clear();
  } else if constexpr (list_type<T>) {
    write_list(target, value);
  } else {
    const auto size = size_of<T>({&value, 1});
    write_struct(target.initAsAnyStruct(size.data_words, size.pointers), value);
  }
}

// --- Whole values --------------------------------------------------------------------------------------

/// Decodes data that this program or the actor store has produced.
template <class T>
T decode_trusted(capnp::AnyPointer::Reader source) {
  T value{};
  auto budget = decode_budget::unlimited();
  read_pointer(source, value, budget);
  return value;
}

std::string encode_message(write_function write);
void decode_message(std::string_view message, read_function read);
opaque_value encode_opaque(write_function write);
/// Returns a default value that the generator has embedded as one segment.
opaque_value embedded_value(std::string_view segment);

}  // namespace troupe::detail

template <class T>
troupe::opaque_value troupe::opaque_value::of(const T& value) {
  return detail::encode_opaque([&](auto target) { detail::write_pointer(target, value); });
}

template <class T>
T troupe::opaque_value::as() const {
  T value{};
  detail::decode_budget budget(reader().targetSize().wordCount * sizeof(capnp::word));
  detail::read_pointer(reader(), value, budget);
  return value;
}

template <class T>
std::string troupe::to_message(const T& value) {
  return detail::encode_message([&](auto target) { detail::write_pointer(target, value); });
}

template <class T>
T troupe::from_message(std::string_view message) {
  T value{};
  detail::decode_message(message,
                         [&](auto source, auto& budget) { detail::read_pointer(source, value, budget); });
  return value;
}
