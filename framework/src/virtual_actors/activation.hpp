// An activation is the in-memory instance of one virtual actor: the user's object, its saved state, and its
// timers and reminders.
//
// Saves use optimistic concurrency control: each one is a compare-and-set against the version that was last
// loaded or saved. If a save conflicts or its outcome is unknown, the in-memory state may be stale. The
// activation then ends, and the next call creates a new one.
#pragma once

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "virtual_actors/records.hpp"
#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/wait_list.hpp"

namespace troupe::virtual_actors {

class activation final : public activation_context {
 public:
  /// `runtime` and `counters` must outlive the activation.
  activation(const runtime_context& runtime, actor_totals& counters, actor_key key, sharding::shard shard_id,
             sharding::term owner_term);
  activation(const activation&) = delete;
  ~activation();

  const actor_key& key() const { return key_; }
  sharding::shard shard() const { return shard_; }
  std::uint64_t version() const { return version_; }
  /// Returns a name for messages, such as "bank.Account 'ann'".
  std::string name() const;
  std::string_view record() const { return record_.bytes(); }
  std::size_t state_bytes() const { return record_.bytes().size(); }
  /// Returns the user's object, or null if `activate` has not created it yet.
  virtual_actor* object() const { return object_.get(); }

  // --- Operations within a turn (one call or timer, with exclusive access to the actor) ----------------

  /// Loads the virtual actor's state from the store. Fails with `unavailable` if the store is unavailable, or
  /// if a replica that has since taken over the actor has saved the state. Fails with `data_loss` if the row
  /// is corrupt, and with `failed_precondition` if the state has a different type.
  task<result<void>> load();
  /// Constructs the application's actor object and runs its `on_activate` hook. Exceptions from either step
  /// propagate to the caller.
  task<> activate();
  /// Runs the actor's `on_deactivate` hook. Propagates its exceptions.
  task<> deactivate();
  /// Runs one spawned task, timer or reminder, if any is due. Propagates its exceptions.
  task<> run_next_due();
  bool has_saved_in_turn() const { return !superseded_.empty(); }
  bool has_unsaved_reminders() const { return cold_ && cold_->reminders_changed; }
  task<> save_reminders() {
    return save([](capnp::AnyPointer::Builder) {});
  }
  /// Cleans up after a call or timer has run (a turn), and discards unsaved changes to reminders. Must be
  /// called at the end of every turn.
  void end_turn();

  /// Returns the time at which a spawned task, timer or reminder is next due, or `never`.
  time_point next_alarm() const;
  /// Marks the activation as ended, so that it can no longer save state or respond to calls, and cancels the
  /// context of a running timer, reminder or task. If this is called more than once, the first `reason` is
  /// kept.
  void end(std::string reason);
  /// Returns the reason that was passed to `end` when this in-memory instance of the actor was shut down, or
  /// null if `end` has not been called.
  const std::string* end_reason() const { return end_reason_.get(); }

  capnp::AnyPointer::Reader state() const override { return record_.get().getState(); }
  task<> save(const std::function<void(capnp::AnyPointer::Builder)>& change) override;
  void set_timer(std::string_view name, std::optional<schedule> timing) override;
  void set_reminder(std::string_view name, std::optional<schedule> timing) override;
  void spawn(task<> work) override;
  void spawn(task_function work) override;

  /// The state that `activation_table` and `activation_manager` keep in order to schedule this virtual
  /// actor's calls, timers and deactivation.
  struct scheduling_state {
    bool is_busy = false;    // a call, timer or hook is running
    bool is_held = false;    // no new call may start, because the shard is being handed off
    bool is_listed = true;   // is in the LRU list and is counted in `actor_totals::live`
    bool is_firing = false;  // a timer, reminder or spawned task is queued or running
    wait_list waiters;
    std::list<activation*>::iterator lru_position;
    time_point last_used{};
    time_point lru_updated{};  // the value of `last_used` when `lru_position` last changed
    time_point turn_started{};
    time_point alarm = never;
    std::uint64_t calls = 0;
    std::size_t accounted_bytes = 0;  // what this actor adds to `actor_totals::bytes`
  } scheduling;

 private:
  /// State that most actors never need. It is allocated on first use, so that each actor in memory stays
  /// small.
  struct cold_state {
    timer_set timers, reminders;
    bool reminders_changed = false;
    std::list<task<>> spawned;
    background_state* running_hook = nullptr;  // cancelled if the activation ends
  };

  cold_state& cold_fields();
  void require_turn(const char* operation) const;
  /// Runs a hook or a spawned task with a context of its own, within `hosting.actors.hook_timeout`.
  task<> run_hook(const char* subject, task_function hook);
  task<> commit(actor_record new_record, std::uint64_t expected_version);
  task<> fire_reminder(std::uint64_t wall_now);
  std::uint64_t timer_clock() const { return to_micros(runtime_.now().time_since_epoch()); }

  const runtime_context& runtime_;
  actor_totals& counters_;
  actor_key key_;
  sharding::shard shard_;
  bool is_saving_ = false;
  bool is_active_ = false;  // `on_activate` has completed
  sharding::term term_;
  std::uint64_t version_ = 0;
  actor_record record_;
  /// Old records that saves have replaced during the current call. They are kept until the call ends, because
  /// the handler may still hold Cap'n Proto readers that point into them.
  std::list<actor_record> superseded_;
  std::unique_ptr<std::string> end_reason_;
  std::unique_ptr<virtual_actor> object_;
  std::unique_ptr<cold_state> cold_;
};

}  // namespace troupe::virtual_actors
