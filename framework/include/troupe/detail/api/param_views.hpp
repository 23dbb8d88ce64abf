// Non-owning views that generated stubs accept for `Text` and `Data` parameters, so that callers can pass any
// string or byte container without converting it first.
#pragma once

#include <cstddef>
#include <ranges>
#include <span>
#include <string_view>
#include <type_traits>

#include <capnp/blob.h>

namespace troupe {

/// A view of a string literal, `std::string`, `std::string_view` or `capnp::Text`. The string must stay alive
/// until the stub function returns.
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

/// A view of contiguous bytes, such as a `std::vector`, `std::string`, `std::span` or `capnp::Data`. The
/// bytes must stay alive until the stub function returns.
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
