// Conversions between Cap'n Proto `Text` and standard strings.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include <capnp/blob.h>

#include <troupe/result.hpp>

namespace troupe::wire {

/// Copies the string, including any embedded zero bytes.
inline std::string text_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }
/// Returns a view that is valid for the lifetime of the message.
inline std::string_view view_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }
/// Convert between `Data` and a string of arbitrary bytes, without copying.
inline std::string_view bytes_of(capnp::Data::Reader data) { return {data.asChars().begin(), data.size()}; }
inline capnp::Data::Reader data_of(std::string_view bytes) {
  return kj::arrayPtr(bytes.data(), bytes.size()).asBytes();
}

/// A peer's error or shutdown message is truncated to this size, because it will be logged.
inline constexpr std::size_t max_reason_bytes = 1024;
inline std::string_view read_reason(capnp::Text::Reader text) {
  return view_of(text).substr(0, max_reason_bytes);
}

inline error protocol_error(std::string text) { return {code::invalid_argument, std::move(text)}; }

/// Returns the length of `text` as the integer type that Cap'n Proto expects. To set a `Text` field from a
/// string view, write `fill(builder.initName(size_of(name)), name)`.
inline capnp::uint size_of(std::string_view text) { return static_cast<capnp::uint>(text.size()); }
inline void fill(capnp::Text::Builder destination, std::string_view source) {
  std::copy(source.begin(), source.end(), destination.begin());
}

}  // namespace troupe::wire
