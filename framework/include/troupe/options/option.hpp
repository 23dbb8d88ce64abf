// The description of one option: its name, type and bounds. Applications need only the bounds, such as
// `between(1, 64)`, which they pass to `program_options::add`.
#pragma once

#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe {

/// One allowed value of an enum option or a string option.
struct option_choice {
  std::string_view name;
  std::uint8_t value = 0;

  constexpr option_choice(std::string_view choice_name) : name(choice_name) {}
  template <class Enum>
  requires std::is_enum_v<Enum>
  constexpr option_choice(std::string_view choice_name, Enum enumerator)
      : name(choice_name), value(static_cast<std::uint8_t>(enumerator)) {
    static_assert(sizeof(Enum) == 1);
  }
};

/// The values that an option accepts. `low` and `high` limit a number's value, a duration in nanoseconds, or
/// a string's length.
struct option_bounds {
  double low = -std::numeric_limits<double>::infinity();
  double high = std::numeric_limits<double>::infinity();
  bool low_exclusive = false;   // if true, `low` itself is not allowed
  bool high_exclusive = false;  // if true, `high` itself is not allowed
  std::string_view unit;        // If the unit is "bytes", values may have the suffix KiB, MiB or GiB.
  std::span<const option_choice> choices;

  /// Returns a copy with an inclusive upper bound: `above(0).up_to(1)`.
  constexpr option_bounds up_to(double bound) const {
    option_bounds bounds = *this;
    bounds.high = bound;
    return bounds;
  }
  /// Returns a copy with an exclusive upper bound.
  constexpr option_bounds below(double bound) const {
    option_bounds bounds = up_to(bound);
    bounds.high_exclusive = true;
    return bounds;
  }
  constexpr option_bounds with_unit(std::string_view unit_name) const {
    option_bounds bounds = *this;
    bounds.unit = unit_name;
    return bounds;
  }
};

constexpr double to_bound(double value) { return value; }
constexpr double to_bound(duration value) { return static_cast<double>(value.count()); }

/// Factories for bounds. `at_least` and `between` are inclusive, and `above` is exclusive.
constexpr option_bounds at_least(double low) { return {.low = low}; }
constexpr option_bounds at_least(duration low) { return {.low = to_bound(low)}; }
constexpr option_bounds above(double low) { return {.low = low, .low_exclusive = true}; }
constexpr option_bounds above(duration low) { return {.low = to_bound(low), .low_exclusive = true}; }
constexpr option_bounds between(double low, double high) { return {.low = low, .high = high}; }
constexpr option_bounds between(duration low, duration high) {
  return {.low = to_bound(low), .high = to_bound(high)};
}
constexpr option_bounds one_of(std::span<const option_choice> choices) { return {.choices = choices}; }
constexpr option_bounds any_value() { return {}; }

/// The type of an option's value. Example values are `true` (flag), `12` (integer), `0.5` (number), `300ms`
/// (time) and `a,b` (string_list).
enum class option_kind : std::uint8_t { flag, integer, number, time, string, string_list, choice };

/// A type-erased option value. Flags, integers, numbers, durations (in nanoseconds) and choices are stored as
/// `double`. `std::monostate` stands for an empty `std::optional`.
using option_value = std::variant<std::monostate, double, std::string, std::vector<std::string>>;

/// A type-erased description of one option. Each `object` parameter points to the struct that contains the
/// option or, for a standalone option, to the variable itself.
struct option {
  std::string_view name;  // usually the name of the member
  option_bounds bounds;
  std::string_view description;
  option_kind kind = option_kind::string;
  const void* owner_tag = nullptr;  // identifies the type of the containing struct
  option_value (*read)(const void* object) = nullptr;
  void (*write)(void* object, const option_value& value) = nullptr;

  /// Parses `text` and stores the value in `object`. If the value is malformed or out of bounds, leaves
  /// `object` unchanged and returns `invalid_argument` with a message that includes `display_name`, the value
  /// and the bounds.
  result<void> set(void* object, std::string_view text, std::string_view display_name) const;
  /// Like `set`, but takes a number. Durations are in seconds, and flags are 0 or 1.
  result<void> set_number(void* object, double number, std::string_view display_name) const;
  /// Checks the current value against the bounds. Returns the same errors as `set`.
  result<void> check(const void* object, std::string_view display_name) const;

  /// Formats the current value in the syntax that `set` accepts. Durations are rounded to three significant
  /// digits.
  std::string format_value(const void* object) const;
  /// Describes the allowed values, such as "50 ms to 1 min", "above 0 and at most 1" or "true or false".
  std::string describe_bounds() const;
};

namespace detail {

template <class Struct>
inline constexpr char owner_tag_of{};

template <class Field>
struct optional_field : std::false_type {};
template <class Field>
struct optional_field<std::optional<Field>> : std::true_type {};

template <class Field>
constexpr option_kind kind_of() {
  if constexpr (optional_field<Field>::value)
    return kind_of<typename Field::value_type>();
  else if constexpr (std::is_same_v<Field, bool>)
    return option_kind::flag;
  else if constexpr (std::is_enum_v<Field>)
    return option_kind::choice;
  else if constexpr (std::is_integral_v<Field>)
    return option_kind::integer;
  else if constexpr (std::is_floating_point_v<Field>)
    return option_kind::number;
  else if constexpr (std::is_same_v<Field, duration>)
    return option_kind::time;
  else if constexpr (std::is_same_v<Field, std::string>)
    return option_kind::string;
  else {
    static_assert(std::is_same_v<Field, std::vector<std::string>>,
                  "unsupported option type: use bool, an enum, a number, duration, std::string, "
                  "std::vector<std::string>, or a std::optional of one of these");
    return option_kind::string_list;
  }
}

template <class Field>
option_value read_field(const Field& field) {
  if constexpr (optional_field<Field>::value) {
    return field ? read_field(*field) : option_value{};
  } else if constexpr (std::is_same_v<Field, duration>) {
    return static_cast<double>(field.count());
  } else if constexpr (std::is_arithmetic_v<Field> || std::is_enum_v<Field>) {
    return static_cast<double>(field);
  } else {
    return field;
  }
}

template <class Field>
void write_field(Field& field, const option_value& value) {
  if constexpr (optional_field<Field>::value)
    write_field(field.emplace(), value);
  else if constexpr (std::is_same_v<Field, duration>)
    field = duration(std::llround(std::get<double>(value)));
  else if constexpr (std::is_same_v<Field, bool>)
    field = std::get<double>(value) != 0;
  else if constexpr (std::is_arithmetic_v<Field> || std::is_enum_v<Field>)
    field = static_cast<Field>(std::get<double>(value));
  else
    field = std::get<Field>(value);
}

/// Narrows the bounds of an integer option to the values that both `Field` and `double` represent exactly.
/// Other bounds are returned unchanged.
template <class Field>
constexpr option_bounds clamp_bounds(option_bounds bounds) {
  if constexpr (optional_field<Field>::value) {
    bounds = clamp_bounds<typename Field::value_type>(bounds);
  } else if constexpr (kind_of<Field>() == option_kind::integer) {
    constexpr double max_exact = 9007199254740992;  // 2^53
    const auto type_min = static_cast<double>(std::numeric_limits<Field>::min());
    const auto type_max = static_cast<double>(std::numeric_limits<Field>::max());
    if (bounds.low < type_min) bounds.low = type_min < -max_exact ? -max_exact : type_min;
    if (bounds.high > type_max) bounds.high = type_max > max_exact ? max_exact : type_max;
  }
  return bounds;
}

}  // namespace detail

/// Describes an option that is stored in a variable of its own instead of a struct member.
template <class Value>
constexpr option standalone_option(std::string_view name, const option_bounds& bounds,
                                   std::string_view description) {
  option spec{name, detail::clamp_bounds<Value>(bounds), description, detail::kind_of<Value>()};
  spec.owner_tag = &detail::owner_tag_of<Value>;
  spec.read = [](const void* object) { return detail::read_field(*static_cast<const Value*>(object)); };
  spec.write = [](void* object, const option_value& value) {
    detail::write_field(*static_cast<Value*>(object), value);
  };
  return spec;
}

}  // namespace troupe
