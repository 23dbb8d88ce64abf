// The attributes that an application has set on a span, bounded in number and size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/trace_context.hpp>

namespace troupe::rpc {

/// The limit on the name of a span and on the key of an attribute.
inline constexpr std::size_t max_span_name_bytes = 128;
/// The limit on a string attribute and on an error message.
inline constexpr std::size_t max_span_text_bytes = 1024;

struct span_attributes {
  using value = std::variant<std::string, std::int64_t, double, bool>;
  static constexpr std::size_t max_count = 32;

  /// Adds or replaces an attribute, and truncates strings that are too long. Drops the attribute if its key
  /// is empty, or if it is new and there are already `max_count` others.
  void set(std::string_view key, const attribute_value& new_value);

  std::vector<std::pair<std::string, value>> entries;
  std::uint32_t dropped = 0;
};

}  // namespace troupe::rpc
