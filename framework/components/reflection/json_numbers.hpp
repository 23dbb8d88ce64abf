// Exact conversions of JSON numbers, and of strings that contain a number, to C++ types.
#pragma once

#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "reflection/json_document.hpp"

namespace troupe::reflection {

/// Returns nullopt unless all of `text` is a number that fits into `Number`.
template <class Number>
std::optional<Number> parse_number(std::string_view text) {
  Number value{};
  const auto* const end = text.data() + text.size();
  const auto [parsed_end, status] = std::from_chars(text.data(), end, value);
  if (status != std::errc{} || parsed_end != end) return std::nullopt;
  return value;
}

/// Returns true if the value is a number, or a string that contains one.
inline bool is_number(json_document::value value) {
  return value.is_number() || (value.is_string() && parse_number<double>(value.string()).has_value());
}

/// Returns the value as an `Integer`, or nullopt if it cannot be represented exactly. REQUIRES: the value
/// is a number or a string.
template <class Integer>
std::optional<Integer> integer_of(json_document::value value) {
  constexpr auto max_exact_integer = 9007199254740992.0;  // 2^53
  if (value.is_string()) return parse_number<Integer>(value.string());
  if (value.type() == json_document::kind::real) {
    const auto number = value.real();
    if (number != std::floor(number) || std::abs(number) > max_exact_integer) return std::nullopt;
    const auto integer = static_cast<std::int64_t>(number);
    if (!std::in_range<Integer>(integer)) return std::nullopt;
    return static_cast<Integer>(integer);
  }
  if (value.type() == json_document::kind::natural) {
    const auto integer = value.natural();
    if (!std::in_range<Integer>(integer)) return std::nullopt;
    return static_cast<Integer>(integer);
  }
  const auto integer = value.negative();
  if (!std::in_range<Integer>(integer)) return std::nullopt;
  return static_cast<Integer>(integer);
}

}  // namespace troupe::reflection
