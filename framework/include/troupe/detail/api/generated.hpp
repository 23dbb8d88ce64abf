// The header that generated stubs and service base classes include, with the helpers that only they use.
#pragma once

#include <array>
#include <concepts>
#include <cstddef>
#include <span>
#include <string_view>
#include <type_traits>

#include <troupe/actor_key.hpp>
#include <troupe/client.hpp>
#include <troupe/service.hpp>
#include <troupe/streams.hpp>

namespace troupe {

/// The type of a stub's `Text` parameter: a view of a string literal, `std::string`, `std::string_view` or
/// `capnp::Text`. The string must stay alive until the stub function returns.
class text_argument : public std::string_view {
 public:
  text_argument() = default;
  template <class Text>
  requires std::is_convertible_v<const Text&, std::string_view> text_argument(const Text& text)
      : std::string_view(text) {}
  text_argument(capnp::Text::Reader text) : std::string_view(text.begin(), text.size()) {}
  text_argument(capnp::Text::Builder text) : std::string_view(text.begin(), text.size()) {}
};

/// The type of a stub's `Data` parameter: a view of contiguous bytes, such as a `std::vector`, `std::string`,
/// `std::span` or `capnp::Data`. The bytes must stay alive until the stub function returns.
class data_argument : public std::span<const std::byte> {
 public:
  data_argument() = default;
  template <std::ranges::contiguous_range Bytes>
  requires(sizeof(std::ranges::range_value_t<Bytes>) == 1) data_argument(const Bytes& bytes)
      : span(reinterpret_cast<const std::byte*>(std::ranges::data(bytes)), std::ranges::size(bytes)) {}
  template <std::size_t Size>
  data_argument(const char (&)[Size]) = delete;  // A literal ends with a zero byte. Pass a std::string_view.
  data_argument(capnp::Data::Reader bytes)
      : span(reinterpret_cast<const std::byte*>(bytes.begin()), bytes.size()) {}
  data_argument(capnp::Data::Builder bytes) : data_argument(bytes.asReader()) {}
};

namespace detail {

/// Passes the request's parameters to `read`, and charges their memory to the caller. If that fails, fails
/// the request and returns false.
bool decode_params(context& ctx, read_function read);

template <class Params>
bool decode_params(context& ctx, Params& params) requires generated_struct<Params> {
  return decode_params(ctx, [&](auto source, auto& budget) { read_pointer(source, params, budget); });
}

bool has_failed(const context& ctx);

/// Writes a handler's results into `target`, the empty struct that `dispatch` has created for them.
template <class Results>
void encode_results(context& ctx, const Results& results, capnp::AnyStruct::Builder target) {
  if (has_failed(ctx)) return;
  if (results.unknown_fields.content)
    write_pointer(context_access::reset_results(ctx), results);  // they may need a larger struct
  else
    write_struct(target, results);
}

/// Returns the place for the results that precede a stream. Throws `std::logic_error` if it has started.
capnp::AnyPointer::Builder stream_head(context& ctx);

/// Satisfied if `&Service::method` was inherited from `Base` with the handler type `Signature`. Generated
/// code passes that pointer, which may name several overloads.
template <class Base, class Signature>
struct inherited_from {
  template <std::same_as<Base> Owner>
  static void check(Signature Owner::*);
  /// Accepts a handler with that type from any class.
  template <class Owner>
  static void check_type(Signature Owner::*);
};

}  // namespace detail

}  // namespace troupe
