// The persistent state of a virtual actor: one Cap'n Proto struct that survives deactivation and node
// failures. Reads always return the last saved version, and `save` is the only way to modify it.
//
//   co_await state_.save([&](auto next) { next.setBalance(state_->getBalance() + cents); });
//   results.setBalance(state_->getBalance());
#pragma once

#include <concepts>

#include <troupe/detail/api/activation_context.hpp>
#include <troupe/offload.hpp>

namespace troupe {

/// A handle to a virtual actor's state, which is loaded from the store and passed to the actor's constructor.
/// The schema may evolve: stored fields that this program does not know are preserved, and fields that are
/// missing from the stored data have their default values.
template <class Struct>
class state {
 public:
  using reader = typename Struct::Reader;

  explicit state(activation_context& activation) : activation_(&activation) {}

  /// Returns a reader for the last saved version. The reader stays valid until the current handler or hook
  /// finishes, and does not reflect later saves.
  reader operator*() const { return activation_->state().template getAs<Struct>(); }
  auto operator->() const {
    struct arrow_proxy {
      reader held;
      const reader* operator->() const { return &held; }
    };
    return arrow_proxy{**this};
  }
  /// Returns true if the actor has saved state. Before the first save and after `clear`, it returns false and
  /// all fields have their default values.
  bool exists() const { return !activation_->state().isNull(); }

  /// Calls `modify` immediately on a copy of the state, and returns a task that completes when the copy has
  /// been committed to the store. Throws `application_error` if it is called outside the actor's handlers and
  /// hooks, if another save is in progress, or if the state exceeds 16 MiB.
  ///
  /// It also throws if the store fails, or if another node has taken over the key and saved in the meantime.
  /// The actor is then deactivated when the handler finishes, even if the exception is caught. The remote
  /// caller is told that the outcome is unknown, and retries only if the method's idempotency allows it.
  template <std::invocable<typename Struct::Builder> Modify>
  task<> save(Modify&& modify) {
    static_assert(internal::is_safe_in_co_await<Modify>,
                  "g++ before 13 would destroy the lambda's captures twice; capture by reference instead");
    return activation_->save([&](capnp::AnyPointer::Builder draft) { modify(draft.getAs<Struct>()); });
  }
  /// Deletes the state, with the same guarantees and errors as `save`. The actor's reminders (persistent
  /// timers) are kept.
  task<> clear() {
    return activation_->save([](capnp::AnyPointer::Builder draft) { draft.clear(); });
  }

 private:
  activation_context* activation_;
};

}  // namespace troupe
