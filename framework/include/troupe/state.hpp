// The persistent state of a virtual actor: one Cap'n Proto struct that survives deactivation and node
// failures.
//
//   auto next = state_.edit();
//   next.setBalance(next.getBalance() + cents);
//   results.setBalance(next.getBalance());
//
// Each run of a handler or hook is a transaction. If it succeeds, Troupe commits its changes and its results
// in one write before it responds. If it fails or throws, the changes are discarded.
#pragma once

#include <troupe/detail/api/activation_context.hpp>

namespace troupe {

/// A handle to a virtual actor's state, which is loaded from the store and passed to the actor's constructor.
/// The schema may evolve: stored fields that this program does not know are preserved, and fields that are
/// missing from the stored data have their default values.
///
/// `edit`, `clear` and `commit` throw `application_error` if they are called outside the actor's handlers and
/// hooks, or by a `readOnly` method.
template <class Struct>
class state {
 public:
  using reader = typename Struct::Reader;

  explicit state(activation_context& activation) : activation_(&activation) {}

  /// Returns a reader for the committed state. It does not show uncommitted changes; read those through
  /// `edit`. The reader stays valid until the current handler or hook finishes.
  reader operator*() const { return activation_->state().template getAs<Struct>(); }
  auto operator->() const {
    struct arrow_proxy {
      reader held;
      const reader* operator->() const { return &held; }
    };
    return arrow_proxy{**this};
  }
  /// Returns true if the actor has committed state. Otherwise all fields have their default values.
  bool exists() const { return !activation_->state().isNull(); }

  /// Returns a writable copy of the state, which is committed if the current handler or hook succeeds.
  /// Further calls return the same copy, which stays valid until that handler or hook finishes. The call
  /// fails with RESOURCE_EXHAUSTED if the state then exceeds 16 MiB.
  typename Struct::Builder edit() { return activation_->edit().template getAs<Struct>(); }
  /// Deletes the state when the current handler or hook commits. Builders that `edit` has returned must no
  /// longer be used. The actor's reminders are kept; see also `virtual_actor::delete_actor`.
  void clear() { activation_->edit().clear(); }

  /// Commits the changes so far, for a handler that must record something before it causes an effect outside
  /// the actor. Most handlers do not need it. After this commit the call is never executed again: if it is
  /// interrupted before it finishes, its retry fails with ABORTED.
  ///
  /// Throws `application_error` if another commit is in progress, if the store fails, or if another node has
  /// taken over the actor. In the last two cases the attempt is abandoned even if the exception is caught.
  task<> commit() { return activation_->commit(); }

 private:
  activation_context* activation_;
};

}  // namespace troupe
