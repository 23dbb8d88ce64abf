// Errors as values. A `result<T>` holds either a `T` or an `error`, like `absl::StatusOr<T>`. An `error` is a
// gRPC status code with a message that describes what failed and what to do.
//
//   const auto address = troupe::parse_endpoint(text);
//   if (!address) return address.error();
//   use(address->port);
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace troupe {

/// Status codes. The names and numbers are those of gRPC, and the numbers are part of the wire format.
enum class code : std::uint16_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

/// Returns the code's gRPC name, such as "UNAVAILABLE", or "CODE_<n>" for an unknown number.
std::string to_string(code value);

/// Converts a number received from a peer. Numbers that gRPC does not define become `code::unknown`.
code code_from_wire(std::uint16_t number);

/// A status code and a human-readable message. The message has no trailing newline.
struct error {
  troupe::code code = code::unknown;
  std::string message;

  /// Returns the code and the message as one string: "UNAVAILABLE: no replica of shop.Cart is known".
  std::string describe() const;

  friend bool operator==(const error&, const error&) = default;
};

/// Reports a violated invariant and aborts the process. Use it through `TROUPE_INVARIANT`, which is checked
/// in every build type.
[[noreturn]] void broken_invariant(const char* file, int line, const char* condition);

#define TROUPE_INVARIANT(condition) \
  (static_cast<bool>(condition) ? void(0) : ::troupe::broken_invariant(__FILE__, __LINE__, #condition))

/// Thrown when code reads the value of a failed result or call, or the error of a successful one. If a
/// handler does not catch it, only that handler's call fails.
class bad_result_access : public std::logic_error {
 public:
  using std::logic_error::logic_error;

  /// Throws because the value of a result that holds `failure` was read. The message includes `failure`.
  [[noreturn]] static void throw_no_value(const error& failure);
  /// Throws because the error of a successful result was read.
  [[noreturn]] static void throw_no_error();
};

/// Holds a `T` or an `error`, and converts to true if it holds a `T`. Accessing the other alternative throws
/// `bad_result_access`.
template <class T>
class [[nodiscard]] result {
 public:
  result(T value) : state_(std::in_place_index<0>, std::move(value)) {}
  result(troupe::error failure) : state_(std::in_place_index<1>, std::move(failure)) {}
  result(troupe::code code, std::string message) : result(troupe::error{code, std::move(message)}) {}

  explicit operator bool() const { return state_.index() == 0; }

  T& value() & { return require_value(), std::get<0>(state_); }
  const T& value() const& { return require_value(), std::get<0>(state_); }
  /// A temporary result returns a value and not a reference, so that a range-based loop over it is safe.
  T value() && { return require_value(), std::get<0>(std::move(state_)); }

  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(*this).value(); }
  T* operator->() & { return &value(); }
  const T* operator->() const& { return &value(); }
  void operator->() const&& = delete;  // The pointer could dangle. Use `value()`, or store the result.

  const troupe::error& error() const {
    if (*this) bad_result_access::throw_no_error();
    return std::get<1>(state_);
  }

 private:
  void require_value() const {
    if (!*this) bad_result_access::throw_no_value(std::get<1>(state_));
  }

  std::variant<T, troupe::error> state_;
};

/// The result of an operation that returns no value. A default-constructed result means success.
template <>
class [[nodiscard]] result<void> {
 public:
  result() = default;
  result(troupe::error failure) : failure_(std::move(failure)) {}
  result(troupe::code code, std::string message) : failure_(troupe::error{code, std::move(message)}) {}

  explicit operator bool() const { return !failure_; }
  const troupe::error& error() const {
    if (!failure_) bad_result_access::throw_no_error();
    return *failure_;
  }

 private:
  std::optional<troupe::error> failure_;
};

}  // namespace troupe
