// The value of a span attribute, as a function parameter.
#pragma once

#include <concepts>
#include <cstdint>
#include <string_view>
#include <variant>

namespace troupe::rpc {

/// A string, integer, floating-point number or boolean. Like `std::string_view`, it does not own a string.
struct attribute_value {
  template <std::convertible_to<std::string_view> Text>
  attribute_value(const Text& text) : value(std::string_view(text)) {}
  /// An unsigned value above the range of `std::int64_t` wraps around.
  template <std::integral Integer>
  requires(!std::same_as<Integer, bool>) attribute_value(Integer number)
      : value(static_cast<std::int64_t>(number)) {}
  template <std::floating_point Number>
  attribute_value(Number number) : value(static_cast<double>(number)) {}
  template <std::same_as<bool> Flag>
  attribute_value(Flag flag) : value(flag) {}

  std::variant<std::string_view, std::int64_t, double, bool> value;
};

}  // namespace troupe::rpc
