// The table of IDL annotations that set `method_traits`. Each entry knows how to parse its annotation,
// display it, and emit it as C++. The code generator, reflection and `troupe describe` all use this table.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include <troupe/method_traits.hpp>
#include <troupe/result.hpp>

namespace troupe::rpc {

/// The value of an annotation: a boolean, an integer or enumerant number, or a string.
using annotation_value = std::variant<bool, std::int64_t, std::string_view>;

/// The id of `$Troupe.streamIdleTimeout`, which is valid only on streaming methods.
inline constexpr std::uint64_t stream_idle_timeout_annotation = 0xa95e30c1f7d8b264;

struct declared_trait {
  std::string_view name;     // the annotation's name, such as "hedgeOnStall"
  std::string_view member;   // the member of `method_traits`, such as "hedge_on_stall"
  std::uint64_t annotation;  // the annotation's id in idl/troupe/annotations.capnp
  /// Stores `value` in `traits`. If the value is invalid, returns `invalid_argument` and leaves `traits`
  /// unchanged.
  result<void> (*read)(const annotation_value& value, method_traits& traits);
  /// Formats this annotation's value in `traits` for display, such as "readOnly" or "300 ms". Returns "-" if
  /// the value is unset and has no default.
  std::string (*format)(const method_traits& traits);
  /// Returns this annotation's value in `traits` as a C++ expression for generated code, such as
  /// "::troupe::rpc::idempotency::read_only".
  std::string (*expression)(const method_traits& traits);
};

/// Returns all method settings (traits) that IDL annotations can declare, in the order in which `troupe
/// describe` shows them.
std::span<const declared_trait> declared_traits();

}  // namespace troupe::rpc
