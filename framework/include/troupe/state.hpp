// The persistent state of a virtual actor: one struct that survives deactivation and node failures.
//
//   struct State { balance @0 :Int64; }  # in the actor's interface
//
//   state_.edit()->balance += cents;
//   co_return state_->balance;
//
// Each run of a handler or hook is a transaction. If it succeeds, Troupe commits its changes and its results
// in one write before it responds. If it fails or throws, the changes are discarded. Each commit writes the
// whole struct, so keep data that grows in a `state_map` or a `state_log`.
#pragma once

#include <utility>

#include <troupe/detail/api/collection.hpp>
#include <troupe/state_ref.hpp>

namespace troupe {

template <class T>
class state;

/// An immutable copy of a virtual actor's state, which later turns do not affect. Copies share their memory.
template <class T>
class state_snapshot {
 public:
  const T& operator*() const& { return static_cast<const detail::typed_value<T>&>(*copy_.value).value; }
  const T* operator->() const& { return &**this; }
  // The value is valid only as long as this object, so store the object in a variable first.
  void operator*() const&& = delete;
  void operator->() const&& = delete;
  /// Returns true if the actor had a state. Otherwise all fields have their default values.
  bool exists() const { return copy_.version != nullptr; }

 private:
  friend class state<T>;

  explicit state_snapshot(detail::state_copy copy) : copy_(std::move(copy)) {}

  detail::state_copy copy_;
};

/// A virtual actor's state, which its generated base class offers as the member `state_`.
/// The schema may evolve: stored fields that this program does not know are preserved, and fields that are
/// missing from the stored data have their default values.
///
/// `edit`, `clear` and `commit` throw `application_error` if they are called outside the actor's handlers and
/// hooks, or by a `readOnly` method. Streaming and interleaved handlers are `const`, so they can use only
/// `snapshot`, `changed` and `exists`.
template <class T>
class state {
 public:
  /// For internal use.
  explicit state(activation_context& activation) : activation_(&activation) {}
  state(const state&) = delete;

  /// Returns the state, including this turn's changes. References into it stay valid until the turn ends,
  /// as far as they would for any `T`.
  const T* operator->() { return &static_cast<detail::typed_value<T>&>(activation_->state()).value; }
  operator const T&() { return *operator->(); }
  /// Returns a copy, whose changes are not saved.
  T copy() { return *operator->(); }
  operator T() = delete;      // Changes to a copy are not saved. Use edit(), or call copy().
  void operator*() = delete;  // Use `->`, edit() or copy().
  /// Returns true if a turn has edited the state, and none has cleared it since. Otherwise all fields have
  /// their default values. The collections do not count.
  bool exists() const { return activation_->has_state(); }

  /// Returns the state for writing. It is committed if the current handler or hook succeeds, so call `edit`
  /// in each turn that changes it. The commit fails with RESOURCE_EXHAUSTED if the state would exceed 16 MiB.
  state_ref<T> edit() { return state_ref<T>(detail::typed_value<T>::of(activation_->edit_state())); }
  /// Resets all fields, and deletes the stored state when the current handler or hook commits, unless it
  /// changes them again. Collections and reminders are kept; see also `virtual_actor::delete_actor`.
  void clear() {
    edit() = T();
    activation_->mark_cleared();
  }

  /// Commits the changes so far and waits until they are durable, for a handler that must record something
  /// before it causes an effect outside the actor. Most handlers do not need it. After this commit the call
  /// is never executed again: if it is interrupted before it finishes, its retry fails with ABORTED.
  ///
  /// Throws `application_error` if the store fails, or if another node has taken over the actor. The attempt
  /// is then abandoned even if the exception is caught.
  task<> commit() { return activation_->commit(); }

  /// Returns the state that the finished turns have left. Use it in a `const` handler, because other handlers
  /// can change the state whenever such a handler is suspended. Each version is decoded only once.
  state_snapshot<T> snapshot() const { return state_snapshot<T>(activation_->snapshot()); }
  /// Waits until a turn has edited the state since `seen` was taken, which may already be the case. Throws
  /// `operation_cancelled` if the request is cancelled. In a turn, which would block the change that it
  /// waits for, it throws `application_error`.
  task<> changed(const state_snapshot<T>& seen) const { return activation_->changed(seen.copy_.version); }

 private:
  activation_context* activation_;
};

}  // namespace troupe
