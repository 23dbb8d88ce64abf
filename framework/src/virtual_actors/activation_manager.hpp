// The activation manager runs the virtual actors of one service on one node, on that service's actor.
//
// A call waits until this replica serves its shard (shard_coordinator.hpp) and its actor is free. The actor
// is activated if necessary. The response is sent only if the activation has not ended and the lease holds.
// A periodic tick fires timers, deactivates idle actors, and drives the handoff_manager and reminder_service.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <string>
#include <variant>

#include "virtual_actors/activation_table.hpp"
#include "virtual_actors/handoff_manager.hpp"
#include "virtual_actors/reminder_service.hpp"
#include "virtual_actors/shard_coordinator.hpp"

namespace troupe::virtual_actors {

struct turn {
  actor_key key;
  sharding::shard shard = 0;
  std::function<task<>(activation&)> work;
  /// Whether its caller waits until then. Null: it is no call, and its actor stays as idle as it is.
  std::function<bool(time_point)> is_wanted;
  /// The average duration of such turns, updated by the manager. If null, the turn starts however late.
  duration* usual = nullptr;
  /// Where a handler waits for it: when the outermost call of its chain was made.
  time_point awaited_since = never;
};

struct done {};
/// It was begun, and what it says must not be believed.
struct abandoned {
  std::string why;
};
using turn_outcome = std::variant<done, redirection, abandoned>;

class activation_manager {
 public:
  /// `counted` is told of the totals, every 50 ms at least.
  explicit activation_manager(runtime_context in, std::function<void(const totals&)> counted = {});
  activation_manager(const activation_manager&) = delete;

  /// `what` must outlive the task. Throws what its work throws; application_error where its actor cannot be
  /// activated, or too many wait for it.
  task<turn_outcome> take(const turn& what, time_point now);
  /// Hands all actors over, and tells when that is done.
  void leave(std::function<void()> left);
  /// Runs a task that nobody awaits, and that throws nothing.
  void start(task<> work);

  const runtime_context& in() const { return in_; }
  const sharding::shard_lease_manager& leases() const { return coordinator_.leases(); }
  const activation_table& table() const { return table_; }
  /// As shard_coordinator::admit.
  auto admit(sharding::shard which) { return coordinator_.admit(which); }

 private:
  /// The actor of that key, whose turn has begun.
  task<std::variant<activation_ptr, redirection>> enter(const turn& what, time_point now);
  /// False where the actor has ended instead. Throws application_error where too many wait.
  task<bool> wait_for(const activation_ptr& actor, const turn& what, time_point now);
  task<std::optional<redirection>> activate(activation& actor);
  void release(const activation_ptr& actor);

  void wake_by(time_point at);
  void tick();
  /// Whether another background task may start.
  bool has_capacity() const;
  void collect_idle(time_point now);
  /// REQUIRES: no turn of it is under way.
  task<> deactivate(activation_ptr actor);
  task<> fire_timer(actor_key key, sharding::shard in);
  void on_reminder_due(const storage::row& row);

  runtime_context in_;
  std::function<void(const totals&)> tell_;
  totals counted_;
  activation_table table_;
  shard_coordinator coordinator_;
  handoff_manager handoffs_;
  std::function<void()> left_;
  time_point next_tick_ = never;
  std::list<task<>> background_tasks_;
  reminder_service reminders_;
};

}  // namespace troupe::virtual_actors
