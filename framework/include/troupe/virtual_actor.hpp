// The base of a service that says $Troupe.virtualActor: one object for each key, somewhere in the cluster,
// made at its first call. framework/docs/virtual-actors.md tells when to use one.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>

#include <troupe/actor_key.hpp>
#include <troupe/detail/api/activation_context.hpp>
#include <troupe/service.hpp>
#include <troupe/state.hpp>

namespace troupe {

namespace virtual_actors {
class activation;
}

/// Here a turn is a whole handler or hook, with all that it awaits: no other one of the same key comes
/// between. So a call that comes back to its own key waits until its deadline. The object may go whenever no
/// turn is under way: nothing else, such as a continuation by `then`, may refer to it.
class virtual_actor : public service {
 public:
  /// Before its first call, which fails with what this throws.
  virtual task<> on_activate() { co_return; }
  /// It is idle, or moves; it may save. Not where its node dies, or it has lost its key: do not count on it.
  virtual task<> on_deactivate() { co_return; }
  virtual task<> on_timer(const std::string& /*name*/) { co_return; }
  /// At least once: again where it throws, or its node dies before it has ended.
  virtual task<> on_reminder(const std::string& /*name*/) { co_return; }

 protected:
  // In a turn, else application_error is thrown. Each replaces the one of its name.

  /// Ends with this object, and does not keep it from being idle.
  void set_timer(std::string_view name, const schedule& when) { home().set_timer(name, when); }
  void cancel_timer(std::string_view name) { home().set_timer(name, std::nullopt); }
  /// Outlives this object and its node: the key's owner fires it, by its wall clock. Committed with the
  /// turn's next save, or else at its end, unless it throws. Only of an actor with a state. In
  /// `on_activate` it replaces none, which would be put off again and again.
  void set_reminder(std::string_view name, const schedule& when) { home().set_reminder(name, when); }
  void cancel_reminder(std::string_view name) { home().set_reminder(name, std::nullopt); }

 private:
  friend class virtual_actors::activation;  // sets `home_` after the constructor

  activation_context& home() const {
    if (home_ != nullptr) return *home_;
    throw application_error(code::failed_precondition,
                            "a constructor cannot set timers or reminders: do it in on_activate()");
  }

  activation_context* home_ = nullptr;
};

/// A class of virtual actors, for what hosts them.
struct actor_class {
  std::function<std::unique_ptr<virtual_actor>(const actor_key&, activation_context&)> make;
  std::optional<capnp::StructSchema> state;
  std::size_t object_bytes = 0;

  /// As node::host_virtual has it.
  template <class Actor, class... Arguments>
  static actor_class of(Arguments... arguments) {
    static_assert(std::is_base_of_v<virtual_actor, Actor>, "its interface must say $Troupe.virtualActor");
    if constexpr (requires { typename Actor::State; }) {
      return {[... each = std::move(arguments)](const actor_key& key, activation_context& home) {
                return std::make_unique<Actor>(key, troupe::state<typename Actor::State>(home), each...);
              },
              capnp::Schema::from<typename Actor::State>(), sizeof(Actor)};
    } else {
      static_assert(std::is_constructible_v<Actor, const actor_key&, const Arguments&...>,
                    "it is made of its troupe::actor_key and the arguments; for a troupe::state<Struct> "
                    "between them it needs a public `using State = Struct;`");
      return {[... each = std::move(arguments)](const actor_key& key, activation_context&) {
                return std::make_unique<Actor>(key, each...);
              },
              std::nullopt, sizeof(Actor)};
    }
  }
};

}  // namespace troupe
