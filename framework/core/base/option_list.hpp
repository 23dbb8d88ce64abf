// Declarative option tables. Each configuration struct lists its options once, with the name, member, bounds
// and description of each. Validation, the parsing of files and command lines, help text,
// framework/docs/reference/options.md and the simulator's settings are all derived from these tables.
//
//   constexpr std::array table = {
//       option_of<&retry_options::max_attempts>("max_attempts", between(1, 8), "Attempts per call."),
//       option_of<&retry_options::budget_ratio>("budget_ratio", between(0, 1), "Retries per call."),
//   };
//   static_assert(covers_all_members<retry_options>(table));
//   option_list<retry_options> retry_option_list() { return {"retry", table}; }
//
// The structs of the options that users set are in <troupe/options/>. A module's other parameters are in a
// struct named `tuning`, which only tests and the simulator change. The module's `options` combines the two.
//
// This header converts values to and from strings. It does not know which file or flag a value came from.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>

#include <troupe/options/option.hpp>

#include "base/field_count.hpp"

namespace troupe {

/// Builds the `invalid_argument` error "option NAME is VALUE: it must be REQUIREMENT". Validation code that
/// compares several options can use it too.
error option_error(std::string_view name, std::string_view value, std::string_view requirement);

/// Converts an option name to the form used in the tables, by replacing '-' with '_'.
std::string normalize_option_name(std::string_view raw_name);

namespace detail {

/// Follows a path of member pointers from `object` and returns the innermost member.
template <auto Member, auto... Nested>
constexpr auto& member_at(auto& object) {
  if constexpr (sizeof...(Nested) == 0)
    return object.*Member;
  else
    return member_at<Nested...>(object.*Member);
}

template <class Struct, class Member>
Struct struct_of(Member Struct::*member);

}  // namespace detail

/// Describes the option stored in `Member`. For a member of a nested struct, list the whole path:
/// `option_of<&node_options::log, &log_options::level>(...)`.
template <auto Member, auto... Nested>
constexpr option option_of(std::string_view name, const option_bounds& bounds, std::string_view description) {
  using owner = decltype(detail::struct_of(Member));
  using field =
      std::remove_reference_t<decltype(detail::member_at<Member, Nested...>(std::declval<owner&>()))>;
  option spec = standalone_option<field>(name, bounds, description);
  spec.owner_tag = &detail::owner_tag_of<owner>;
  spec.read = [](const void* object) {
    return detail::read_field(detail::member_at<Member, Nested...>(*static_cast<const owner*>(object)));
  };
  spec.write = [](void* object, const option_value& value) {
    detail::write_field(detail::member_at<Member, Nested...>(*static_cast<owner*>(object)), value);
  };
  return spec;
}

/// Describes an option that only tests and the simulator can set. It needs no help text.
template <auto Member>
constexpr option internal_option(std::string_view name, const option_bounds& bounds) {
  return option_of<Member>(name, bounds, {});
}

/// Checks that the table `options` lists the members of `Struct`; use it in a `static_assert`. Returns true
/// if all entries belong to `Struct`, have unique names, and cover all but `unlisted_members` of its members.
/// Pass the number of members that are not options, or that have their own table, as `unlisted_members`.
template <class Struct>
constexpr bool covers_all_members(std::span<const option> options, std::size_t unlisted_members = 0) {
  for (std::size_t i = 0; i < options.size(); ++i) {
    if (options[i].owner_tag != &detail::owner_tag_of<Struct>) return false;
    for (std::size_t k = 0; k < i; ++k)
      if (options[i].name == options[k].name) return false;
  }
  return options.size() + unlisted_members == field_count<Struct>();
}

/// The options of one struct, with their section name, such as "balancing.outlier_detection".
template <class Struct>
struct option_list {
  std::string_view name;
  std::span<const option> options;

  /// Validates all options. Returns `invalid_argument` for the first one that is out of bounds, with its
  /// name, value and bounds.
  result<void> check(const Struct& object) const {
    for (const auto& spec : options)
      if (auto status = spec.check(&object, full_name(spec)); !status) return status;
    return {};
  }
  std::string full_name(const option& spec) const { return std::string(name) + "." + std::string(spec.name); }
  /// Looks up an option by its name including the section. Returns null if this list has no such option.
  const option* find(std::string_view qualified_name) const {
    if (!qualified_name.starts_with(name) || qualified_name.substr(name.size()).substr(0, 1) != ".")
      return nullptr;
    for (const auto& spec : options)
      if (spec.name == qualified_name.substr(name.size() + 1)) return &spec;
    return nullptr;
  }
};

}  // namespace troupe
