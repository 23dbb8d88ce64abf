// Cap'n Proto's texts as the standard library's, and what is wrong with a message that was read.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include <capnp/blob.h>

#include <troupe/base/result.hpp>

#include "base/name_validation.hpp"

namespace troupe::wire {

/// The whole text, zero bytes within included.
inline std::string text_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }
/// The same in place: as long as its message lives.
inline std::string_view view_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }

/// Why a peer does something. A longer one is cut: it goes into logs.
inline std::string_view reason_in(capnp::Text::Reader text) {
  constexpr std::size_t bytes_max = 1024;
  return view_of(text).substr(0, bytes_max);
}

inline error bad(std::string text) { return {code::invalid_argument, std::move(text)}; }

/// What is to be a name (base/name_validation.hpp): it gets into logs and onto terminals. `what` names it in
/// the error: "a node's name".
inline result<std::string> read_name(capnp::Text::Reader text, std::size_t bytes_max, const char* what) {
  if (is_name(view_of(text), bytes_max)) return text_of(text);
  return bad(std::string(what) + " is not 1 to " + std::to_string(bytes_max) + " characters of " +
             std::string(name_characters));
}

/// What an `init` of a text field is given, and what fills what it gives.
inline capnp::uint size_of(std::string_view text) { return static_cast<capnp::uint>(text.size()); }
inline void fill(capnp::Text::Builder to, std::string_view from) {
  std::copy(from.begin(), from.end(), to.begin());
}

}  // namespace troupe::wire
