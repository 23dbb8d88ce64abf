// How generated code describes a value type, so that one reader, one writer and one printer serve all types.
//
//   template <>
//   struct value_traits<shop::Item> {
//     static constexpr std::string_view name = "Item";
//     static constexpr struct_layout layout{.id = 0x..., .data_words = 1, .pointers = 1};
//     static void visit(auto& value, auto& visitor) {
//       visitor.pointer({.name = "name", .offset = 0}, value.name);
//       visitor.scalar({.name = "count", .offset = 0, .default_bits = 1}, value.count);
//     }
//   };
//
// A visitor also has `group(field, value)` and `choice(field, variant)`. The traits of a group or of a union
// member have no `layout`, because their fields are in the enclosing struct. An enum has `enumerants`, and
// also their `numbers` if it was imported from a .proto file.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

namespace troupe {
template <class T>
class box;
}

namespace troupe::detail {

template <class T>
struct value_traits {};

struct struct_layout {
  std::uint64_t id = 0;
  std::uint16_t data_words = 0;
  std::uint16_t pointers = 0;
};

struct field_info {
  std::string_view name = {};
  std::uint32_t offset = 0;        // in multiples of the field's size, within its section
  std::uint64_t default_bits = 0;  // a scalar is stored as its XOR with these
  std::size_t default_bytes = 0;   // the size of the value that a null pointer stands for, if it is not empty
  bool is_secret = false;
};

/// A generated struct, group, union, union member or enum.
template <class T>
concept generated_type = requires {
  value_traits<T>::name;
};
template <class T>
concept generated_struct = requires {
  value_traits<T>::layout;
};
/// Satisfied if the schema's source file defines `read` and `write`, so that they are compiled only once.
/// That holds for all structs but generic ones and the inline lists of methods.
template <class T>
concept has_compiled_codec = requires {
  value_traits<T>::read;
};
template <class T>
concept non_generic_struct = generated_struct<T> && requires {
  typename T::Reader;
};

template <class T>
concept scalar = std::is_arithmetic_v<T> || std::is_enum_v<T>;

/// One of Cap'n Proto's own types, such as `capnp::Text`, which are read and written in place.
template <class T>
concept zero_copy_type = !std::is_default_constructible_v<T> && requires {
  typename T::Reader;
};

template <class T, template <class...> class Template>
inline constexpr bool is_instance_of = false;
template <class... Arguments, template <class...> class Template>
inline constexpr bool is_instance_of<Template<Arguments...>, Template> = true;

template <class T>
concept nullable = is_instance_of<T, std::optional> || is_instance_of<T, box>;
template <class T>
concept list_type = is_instance_of<T, std::vector>;
template <class T>
concept map_type = is_instance_of<T, std::map>;

}  // namespace troupe::detail
