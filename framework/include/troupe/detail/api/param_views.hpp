// What generated stubs take where an interface says Text or Data: whatever holds one, without a copy.
#pragma once

#include <cstddef>
#include <ranges>
#include <span>
#include <string_view>
#include <type_traits>

#include <capnp/blob.h>

namespace troupe {

/// A literal, a std::string, a view, or what a handler has: capnp::Text::Reader. For the length of a call.
class text_argument {
 public:
  template <class Text>
  requires std::is_convertible_v<const Text&, std::string_view> text_argument(const Text& text)
      : text_(text) {}
  text_argument(capnp::Text::Reader text) : text_(text.begin(), text.size()) {}
  text_argument(capnp::Text::Builder text) : text_(text.begin(), text.size()) {}

  operator std::string_view() const { return text_; }
  std::size_t size() const { return text_.size(); }

 private:
  std::string_view text_;
};

/// Bytes that lie side by side: of a std::vector, a std::string, a std::span, or a capnp::Data::Reader. For
/// the length of a call.
class data_argument {
 public:
  template <std::ranges::contiguous_range Bytes>
  requires(sizeof(std::ranges::range_value_t<Bytes>) == 1) data_argument(const Bytes& bytes)
      : bytes_(reinterpret_cast<const std::byte*>(std::ranges::data(bytes)), std::ranges::size(bytes)) {}
  data_argument(capnp::Data::Reader bytes)
      : bytes_(reinterpret_cast<const std::byte*>(bytes.begin()), bytes.size()) {}
  data_argument(capnp::Data::Builder bytes) : data_argument(bytes.asReader()) {}

  operator std::span<const std::byte>() const { return bytes_; }
  std::size_t size() const { return bytes_.size(); }

 private:
  std::span<const std::byte> bytes_;
};

}  // namespace troupe
