// The virtual actors of one service on one node. All of it runs in turns of that service's actor.
//
// A call waits until its shard is served here (shard_coordinator.hpp) and its actor is free, which is activated if need
// be; its answer leaves only where that activation has not ended, and the lease holds (activation_manager.cpp). Beside
// calls there are chores: alarms, reminders, idle actors, shards that move (activation_manager_maintenance.cpp).
#pragma once

#include <functional>
#include <list>
#include <string>
#include <variant>
#include <vector>

#include "virtual_actors/activation_table.hpp"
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
  void start(task<> chore);

  const runtime_context& in() const { return in_; }
  const sharding::shard_lease_manager& leases() const { return coordinator_.leases(); }
  const activation_table& table() const { return table_; }
  /// As shard_coordinator::admit.
  auto admit(sharding::shard which) { return coordinator_.admit(which); }

 private:
  // Turns (activation_manager.cpp)
  /// The actor of that key, whose turn has begun.
  task<std::variant<activation_ptr, redirection>> enter(const turn& what, time_point now);
  /// Whether that turn must not begin, as its shard is to become quiet.
  bool is_held(const activation& actor, const turn& what) const;
  /// False where the actor has ended instead. Throws application_error where too many wait.
  task<bool> wait_for(const activation_ptr& actor, const turn& what, time_point now);
  task<std::optional<redirection>> activate(activation& actor);
  void release(const activation_ptr& actor);

  // Chores (activation_manager_maintenance.cpp)
  void wake_by(time_point at);
  void tick();
  /// Whether more chores may begin.
  bool has_room() const;
  void collect_idle(time_point now);
  /// Of one that is closing: whether no turn is under way.
  bool becomes_quiet(sharding::shard which, time_point now);
  void hand_over(sharding::shard which, time_point now);
  /// Their turns that are under way go on, and come to nothing.
  void drop_all(sharding::shard of, const char* why);
  /// REQUIRES: no turn of it is under way.
  task<> deactivate(activation_ptr actor);
  task<> fire_timer(actor_key key, sharding::shard in);
  task<> find_reminders();

  runtime_context in_;
  std::function<void(const totals&)> tell_;
  totals counted_;
  activation_table table_;
  shard_coordinator coordinator_;
  std::vector<time_point> waits_since_;  // by shard: for turns, or hooks, that keep it from moving
  std::function<void()> left_;
  time_point next_tick_ = never;
  time_point next_search_{};
  std::list<task<>> chores_;
  task<> searching_;
};

}  // namespace troupe::virtual_actors
