// A pointer-like handle to a virtual actor's state, or to an item of one of its maps.
//
//   state_.edit()->balance += cents;
//   Member& member = co_await members_.edit("ann");
//   Member member = co_await members_.edit("ann");  // does not compile, because changes would be lost
#pragma once

#include <memory>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include <troupe/result.hpp>
#include <troupe/values.hpp>

namespace troupe {

namespace detail {

/// Gives access to the `T` that `Handle::target()` returns, but makes no copy of it unless asked to.
template <class Handle, class T>
class stored_access {
 public:
  T* operator->() const { return &get(); }
  /// Returns a copy, whose changes are not saved.
  std::remove_const_t<T> copy() const { return get(); }
  /// `*` is for numbers, strings and lists. For a struct, use `->`, `copy()`, or initialize a reference.
  T& operator*() const requires(!generated_struct<std::remove_const_t<T>>) { return get(); }
  operator T&() const requires generated_struct<std::remove_const_t<T>> { return get(); }

  // Changes to a copy are not saved. Use a reference, or call copy().
  operator std::remove_const_t<T>() const requires generated_struct<std::remove_const_t<T>>
  = delete;

 private:
  T& get() const { return static_cast<const Handle&>(*this).target(); }
};

}  // namespace detail

/// A value that the current turn is editing in place. Copies of the handle refer to the same value. After the
/// turn has ended or has erased the item, using the handle throws `std::logic_error`.
template <class T>
class state_ref : public detail::stored_access<state_ref<T>, T> {
 public:
  /// For internal use.
  explicit state_ref(std::weak_ptr<T> value) : value_(std::move(value)) {}
  state_ref(const state_ref&) = default;
  state_ref& operator=(const volatile state_ref&) = delete;  // `volatile` keeps `= {}` unambiguous

  /// Replaces the whole value.
  const state_ref& operator=(T replacement) const { return target() = std::move(replacement), *this; }

 private:
  friend class detail::stored_access<state_ref, T>;

  T& target() const {
    if (const auto value = value_.lock()) return *value;
    throw std::logic_error("a result of edit() was used after its turn or after erase(); call edit() again");
  }

  std::weak_ptr<T> value_;
};

/// A read-only value, or nothing. Later changes do not affect it. References into the value are valid as long
/// as this object or a copy of it exists. Reading from an empty handle throws `bad_result_access`.
template <class T>
class [[nodiscard]] state_ref<const T> : public detail::stored_access<state_ref<const T>, const T> {
 public:
  state_ref() = default;
  /// For internal use.
  explicit state_ref(std::shared_ptr<const T> value) : value_(std::move(value)) {}

  explicit operator bool() const { return value_ != nullptr; }
  const T* operator->() const& { return &target(); }
  const T& operator*() const& requires(!detail::generated_struct<T>) { return target(); }
  T operator*() const&& requires(!detail::generated_struct<T>) { return target(); }
  operator const T&() const& requires detail::generated_struct<T> { return target(); }

  void operator->() const&& = delete;  // It could outlive the value. Store the handle in a variable first.
  operator const T&() const&& requires detail::generated_struct<T>
  = delete;  // It could outlive the value. Store the handle in a variable first, or call copy().

 private:
  friend class detail::stored_access<state_ref, const T>;

  const T& target() const {
    if (!value_)
      throw bad_result_access("cannot read an item that does not exist; check the result of get()");
    return *value_;
  }

  std::shared_ptr<const T> value_;
};

}  // namespace troupe
