// Counts the members of an aggregate at compile time, so that a `static_assert` can check that a hand-written
// list of its members is complete.
//
// An aggregate accepts at most one initializer per member, so `field_count` adds initializers until the
// initialization no longer compiles. Boost.PFR uses the same technique.
#pragma once

#include <cstddef>
#include <utility>

namespace troupe {

namespace detail {

/// Converts to any type. Used only in unevaluated contexts.
struct any_initializer {
  template <class T>
  operator T() const;
};

template <class Aggregate, std::size_t... Indices>
constexpr bool accepts_initializers(std::index_sequence<Indices...>) {
  return requires { Aggregate{(static_cast<void>(Indices), any_initializer{})...}; };
}

}  // namespace detail

template <class Aggregate, std::size_t Count = 0>
constexpr std::size_t field_count() {
  if constexpr (detail::accepts_initializers<Aggregate>(std::make_index_sequence<Count + 1>()))
    return field_count<Aggregate, Count + 1>();
  else
    return Count;
}

}  // namespace troupe
