// What a virtual actor keeps beyond its life: one Cap'n Proto struct, always as it was saved last.
//
//   co_await state_.save([&](auto next) { next.setBalance(state_->getBalance() + cents); });
//   results.setBalance(state_->getBalance());
#pragma once

#include <concepts>

#include <troupe/detail/api/activation_context.hpp>
#include <troupe/offload.hpp>

namespace troupe {

/// Given to the actor's constructor, with what the store has. Fields that this program's schema lacks are
/// kept, and those that the saved one lacked have their defaults.
template <class Struct>
class state {
 public:
  using reader = typename Struct::Reader;

  explicit state(activation_context& of) : home_(&of) {}

  /// Read in place. What is got from it holds until the turn ends, and does not change by a save.
  reader operator*() const { return home_->state().template getAs<Struct>(); }
  auto operator->() const {
    struct arrow {
      reader held;
      const reader* operator->() const { return &held; }
    };
    return arrow{**this};
  }
  /// False before the first save, and after `clear`: all fields have their defaults then.
  bool exists() const { return !home_->state().isNull(); }

  /// `change` gets a copy, at once; the task ends when that is committed. In a turn, one at a time, 16 MiB at
  /// most: else application_error is thrown.
  ///
  /// It throws, too, where the store fails or another owner has saved. Whether or not that is caught, the
  /// actor ends with this turn, and its caller hears that nobody knows how far the call came: it is repeated
  /// where its idempotency allows.
  template <std::invocable<typename Struct::Builder> Change>
  task<> save(Change&& change) {
    static_assert(internal::survives_await<Change>,
                  "this g++ would destroy the lambda's captures twice: capture by reference");
    return home_->save([&](capnp::AnyPointer::Builder next) { change(next.getAs<Struct>()); });
  }
  /// As `save`. Reminders stay.
  task<> clear() {
    return home_->save([](capnp::AnyPointer::Builder next) { next.clear(); });
  }

 private:
  activation_context* home_;
};

}  // namespace troupe
