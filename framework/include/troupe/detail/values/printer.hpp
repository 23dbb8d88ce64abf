// Formats value types for logs and failed assertions, through fmt and `operator<<`:
//
//   Item{name: "pen", color: blue, tags: ["new"], password: <secret>}
#pragma once

#include <algorithm>
#include <cstdint>
#include <iosfwd>
#include <limits>
#include <span>
#include <string>
#include <string_view>

#include <spdlog/fmt/fmt.h>

#include <troupe/values.hpp>

namespace troupe::detail {

/// The visitor that formats a value.
class value_printer {
 public:
  template <class T>
  static std::string format(const T& value) {
    value_printer printer;
    printer.print(value);
    return std::move(printer.text_);
  }

  void scalar(const field_info& field, const auto& value) { group(field, value); }
  void pointer(const field_info& field, const auto& value) { group(field, value); }
  void group(const field_info& field, const auto& value) {
    begin_item(field.name);
    field.is_secret ? append("<secret>") : print(value);
  }
  template <class... Members>
  void choice(const field_info& field, const std::variant<Members...>& value) {
    begin_item({});
    if (field.is_secret) return append("<secret>");
    std::visit([this](const auto& member) { this->print(member); }, value);
  }

 private:
  template <class T>
  void print(const T& value) {
    if constexpr (std::is_enum_v<T>) {
      print_enum(value);
    } else if constexpr (generated_type<T>) {
      append(value_traits<T>::name), append("{");
      value_traits<T>::visit(value, *this);
      if constexpr (generated_struct<T>)
        if (value.unknown_fields.content) begin_item({}), append("<unknown fields>");
      append("}");
    } else if constexpr (nullable<T>) {
      value ? print(*value) : append("null");
    } else if constexpr (map_type<T>) {
      append("{");
      for (const auto& [key, mapped] : value) begin_item({}), print(key), append(": "), print(mapped);
      append("}");
    } else if constexpr (list_type<T> && !std::same_as<T, byte_vector>) {
      append("[");
      for (const typename T::value_type& element : value) begin_item({}), print(element);
      append("]");
    } else if constexpr (std::integral<T> && !std::same_as<T, bool>) {
      append(std::to_string(value));
    } else {
      print_leaf(value);
    }
  }
  template <class Enum>
  void print_enum(Enum value) {
    const auto number = static_cast<std::underlying_type_t<Enum>>(value);
    if constexpr (generated_type<Enum>) {
      using traits = value_traits<Enum>;
      auto index = static_cast<std::size_t>(number);
      if constexpr (requires { traits::numbers; })
        index =
            static_cast<std::size_t>(std::ranges::find(traits::numbers, number) - traits::numbers.begin());
      if (index < traits::enumerants.size()) return append(traits::enumerants[index]);
    }
    print(number);
  }
  void print_leaf(bool value);
  void print_leaf(float value);
  void print_leaf(double value);
  void print_leaf(const std::string& text);
  void print_leaf(const byte_vector& data);
  void print_leaf(const opaque_value& value);
  void print_leaf(unknown_member member);
  void print_leaf(std::monostate);
  /// Appends a comma unless this is the first item in its brackets, and then `name`, which may be empty.
  void begin_item(std::string_view name);
  void append(std::string_view part);

  std::string text_;
};

/// Each generated namespace has a using-declaration for this operator, so that lookup finds it.
template <class Traits, generated_type T>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& stream, const T& value) {
  return stream << value_printer::format(value);
}

}  // namespace troupe::detail

template <troupe::detail::generated_type T>
struct fmt::formatter<T, char> : fmt::formatter<fmt::string_view> {
  template <class Context>
  auto format(const T& value, Context& context) const {
    return fmt::formatter<fmt::string_view>::format(troupe::detail::value_printer::format(value), context);
  }
};
