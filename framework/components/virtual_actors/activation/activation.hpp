// An activation is the in-memory instance of one virtual actor: the user's object, its timers, and its view
// of the store (actor_storage.hpp). It turns what a handler or hook does into one transaction.
//
// The activation ends when its storage fails, and the next call creates a new one.
#pragma once

#include <exception>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include <troupe/synchronization.hpp>

#include "api/activation_interface.hpp"
#include "virtual_actors/activation/actor_collections.hpp"
#include "virtual_actors/activation/change_signals.hpp"
#include "virtual_actors/records/decoded_state.hpp"
#include "virtual_actors/records/scheduled_timer.hpp"
#include "virtual_actors/transaction/actor_storage.hpp"
#include "virtual_actors/transaction/collection_edits.hpp"
#include "virtual_actors/transaction/due_entries.hpp"
#include "virtual_actors/transaction/message_delivery.hpp"
#include "virtual_actors/transaction/nested_calls.hpp"

namespace troupe::virtual_actors {

/// Fails with `invalid_argument` if `key` is empty or too long. The message is safe for external clients.
result<void> check_actor_key(const actor_key& key);
/// Stages the entry of a reminder.
void put_reminder(actor_storage& stored, std::string name, const scheduled_timer& timer);

class activation final : public activation_interface, private actor_storage::listener {
 public:
  /// `runtime` must outlive the activation.
  activation(const runtime_context& runtime, actor_key key, sharding::shard shard_id,
             sharding::term owner_term);
  activation(const activation&) = delete;
  ~activation();

  const actor_key& key() const override { return storage_.key(); }
  sharding::shard shard() const { return storage_.shard(); }
  std::string name() const { return storage_.name(); }
  actor_storage& storage() { return storage_; }
  std::size_t state_bytes() const {
    return storage_.memory_bytes() + unsaved_.bytes() + state_.memory_bytes(storage_.head().state);
  }
  /// Returns the user's object, or null if `activate` has not created it yet.
  virtual_actor* object() const { return object_.get(); }

  // --- Operations within a turn (one call or timer, with exclusive access to the actor) ----------------

  /// Constructs the application's actor object, runs `on_migrate` and `on_activate`, and commits their
  /// changes. Exceptions from these steps propagate to the caller. If the actor has expired, deletes its
  /// state first.
  task<> activate();
  /// Runs the actor's `on_deactivate` hook, if the object exists, and then `settle` and `end`. Logs the
  /// hook's exceptions.
  task<> deactivate(const char* reason);
  /// Waits until the earlier turns are durable and have their responses, or until the activation has ended.
  task<> settle();
  /// Does one piece of work that no call triggers, if any is due: a spawned task, a timer, a due entry or the
  /// next step of the inbox. Propagates exceptions.
  task<> run_next_due();

  /// Returns nothing if the handler of the call `identity` must run, or else its earlier attempt. Fails as
  /// `check_call` does.
  task<result<std::optional<logged_call>>> find_earlier_attempt(const call_identity& identity);
  /// Applies `screen_work` to the call of this turn. `retry_age` is its age if an earlier attempt was lost.
  task<result<void>> screen_call(std::string work, std::optional<duration> retry_age);
  /// Makes the rest of the turn belong to a call. `identity` must outlive the turn, and is null unless the
  /// call is logged.
  void begin_call(const call_identity* identity, bool is_read_only) {
    call_ = identity, is_read_only_ = is_read_only;
    if (identity != nullptr) commit_deadline_ = identity->keep_until;
  }
  /// Activates the actor, and makes the rest of the turn belong to the message that is being delivered with
  /// `token`. Returns false if there is no such message.
  task<bool> begin_delivery(std::uint64_t token);
  /// Adds the success of the call or message to the turn's changes. Throws if one of its calls was refused.
  task<> complete_call(capnp::AnyPointer::Reader results, rpc::response_metadata metadata);
  /// Discards the turn's changes, because its handler has failed, and commits that outcome if it matters.
  /// Yields the error that must replace the handler's if one of its calls was refused, and otherwise null.
  task<std::exception_ptr> fail_call();
  /// Commits the failure of the message that this turn has accepted, if any. Call it if the activation is
  /// about to end, because the inbox can then no longer do that.
  task<> fail_delivery(error failure);

  bool has_changes() const { return transaction_ || storage_.staged() != nullptr; }
  /// Seals the turn's changes, if there are any, and does not wait until they are durable. Throws
  /// `application_error` if they are invalid, or if the activation has ended.
  task<> commit_turn();
  /// Returns true if the actor has been deleted or has failed to activate, so that its object must not be
  /// used.
  bool has_unusable_object() const { return object_ && !is_active_; }
  /// Cleans up after a turn, and discards its uncommitted changes. Must be called at the end of every turn.
  void end_turn();

  // --- Operations at any time --------------------------------------------------------------------------

  /// Records that the store has an entry that is due at `due`, or a message in the inbox if that is 0.
  void expect_entry(std::uint64_t due);
  /// Returns the actor's inbox, or null if it has had no message.
  const message_delivery* messages_if_any() const { return cold_ ? cold_->messages.get() : nullptr; }
  /// Returns the time at which `run_next_due` next has work, or `never`. It has passed if the activation has
  /// ended.
  time_point next_alarm() const;
  struct background_work {
    time_point next_stored_alarm = never;  // when the next reminder or delayed message is due
    std::size_t bytes = 0;                 // of the reminders and messages that were last read
    bool is_resumable = true;              // false if a deactivation would end a timer, a task or a stream
  };
  background_work pending_work() const;
  /// Marks the activation as ended, so that it can no longer save state or respond to calls, and cancels the
  /// context of a running timer, reminder or task. If this is called more than once, the first `reason` is
  /// kept.
  void end(std::string reason) { storage_.fail(std::move(reason)); }
  /// Returns why the activation has ended, or null if it has not.
  const std::string* end_reason() const { return storage_.failure(); }

  /// Returns true if the actor has been activated, and has been neither deleted nor deactivated since.
  bool is_active() const { return is_active_ && scheduling.is_listed && !end_reason(); }
  change_signals& signals() { return cold_fields().signals; }
  void notify_update();

  detail::state_value& state() override;
  std::shared_ptr<detail::state_value> edit_state() override;
  void mark_cleared() override { changes().state = transaction::state_change::cleared; }
  bool has_state() const override;
  detail::state_copy snapshot() override { return state_.snapshot(runtime().actors, storage_.head().state); }
  task<> changed(std::shared_ptr<const void> seen) override;
  task<> commit() override;
  gate_ptr gate() override { return storage_.gate(); }
  std::shared_ptr<runtime::gate_source> gates() override { return storage_.gates(); }
  crash_recorder make_crash_recorder(const context& ctx, bool is_for_callback) override;
  detail::collection_context& collections() override { return collections_; }
  void set_timer(std::string_view name, std::optional<schedule> timing) override;
  void set_reminder(std::string_view name, std::optional<schedule> timing,
                    std::string_view payload = {}) override;
  void send_message(router::outgoing_call& message, duration delay) override;
  void set_expiry(std::optional<duration> delay) override;
  void delete_actor() override;
  void spawn(task_function work) override;
  wire::waiting_turn identify_turn() override;

  /// What `activation_table` and `activation_manager` keep to schedule calls, timers and deactivation.
  struct scheduling_state {
    bool is_busy = false;                 // a call, timer or hook is running
    bool is_held = false;                 // no new call may start, because the shard is being handed off
    bool is_handed_off = false;           // a handoff is waiting for the actor's deactivation
    bool is_listed = true;                // is in the LRU list and is counted in `actor_totals::live`
    bool is_firing = false;               // a timer, reminder or spawned task is queued or running
    bool is_delivery_queued = false;      // a durable message is first among the `waiters`
    std::uint32_t inviting_reads = 0;     // suspended reads whose turn other reads may join
    std::uint32_t joined_reads = 0;       // the additional holders of the turn
    std::uint32_t interleaved_calls = 0;  // includes open streams
    std::uint32_t unsent_responses = 0;   // of finished turns; they wait for a commit or for the lease
    detail::permit_pool waiters{0};
    std::list<activation*>::iterator lru_position;
    time_point last_used{};
    time_point lru_updated{};  // the value of `last_used` when `lru_position` last changed
    time_point turn_started{};
    std::string_view turn_name{};  // the method or hook that is running, or empty
    time_point migrated_at{};  // when `on_migrate` last made progress, which restarts the turn's time limit
    time_point alarm = never;
    time_point reserved_at = never;  // see `background_loads`
    std::uint64_t calls = 0;
    std::uint64_t turn_id = 0;        // 0 until `identify_turn` is called in this turn
    std::size_t accounted_bytes = 0;  // what this actor adds to `actor_totals::bytes`
  } scheduling;

 private:
  friend class actor_collections;

  enum class work_source : std::uint8_t { timers, due_entries, inbox };

  /// State that most actors never need. It is allocated on first use, so that activations stay small.
  struct cold_state {
    std::map<std::string, scheduled_timer> timers;
    std::list<task<>> spawned;
    due_entries due;
    std::unique_ptr<message_delivery> messages;
    work_source last_source = work_source::inbox;
    std::string firing_reminder;  // its entry's name; cleared if a sealed change touches the entry
    std::string firing_name;      // while `on_reminder` runs; see `name_stored_work`
    std::string suspect_call;     // the name of this turn's call, if it may be a suspect
    change_signals signals;
    std::shared_ptr<nested_call_guard> guard;  // of the current turn
  };

  /// What the current turn has changed, but has not staged yet.
  struct transaction {
    explicit transaction(actor_storage& stored) : items(stored) {}

    enum class state_change : std::uint8_t { none, edited, cleared } state = state_change::none;
    collection_edits items;
    std::map<std::string, scheduled_timer> reminders_if_absent;  // by the names of their entries
    std::set<std::string> receivers;                             // the services to which messages were sent
    bool edits_items = false, deletes_actor = false;
  };

  void on_sealed(const staged_changes& changes) override;
  void before_gates() override;
  void after_gates() override;

  const runtime_context& runtime() const { return storage_.runtime(); }
  cold_state& cold_fields();
  message_delivery& messages();
  void require_turn(const char* operation) const;
  /// Returns what the running handler or hook may see.
  read_view view() const;
  /// Waits for the next change. Throws `application_error` in a turn.
  detail::permit_awaiter wait_for_change();
  /// Throws `application_error` if the turn may change nothing.
  transaction& changes();
  /// Stages the changes that depend on the contents of the store.
  task<> resolve_changes();
  void seal_changes();
  /// Discards the turn's uncommitted changes.
  void roll_back();
  std::shared_ptr<runtime::repeat_guard> repeat_guard() override;
  std::string name_stored_work() override;
  /// See `nested_call_guard::refusal`.
  std::exception_ptr find_refusal() const;
  void end_guard();
  /// Runs a hook or a spawned task with a context of its own, within `hosting.actors.turn_timeout`.
  /// A crash counts against `work`, or against `subject` if that is empty.
  task<> run_hook(const char* subject, task_function hook, std::string work = {});
  task<> run_spawned(const task_function& work, context& ctx);

  task<> start_object(context& ctx);
  task<> migrate(context& ctx);
  /// Commits the changes of `on_migrate` if they are large. That restarts its time limit, and so does a scan
  /// that `has_advanced` to another page.
  task<> continue_migration(bool has_advanced);

  bool has_expired() const;
  /// Returns when `source` next has work, or `never`.
  time_point alarm_of(work_source source) const;
  task<> fire_timer();
  task<> run_due_entry();
  /// Removes one page of the entries of an actor that has been deleted, and waits for the commit.
  task<> purge_page();
  /// Forgets `first`, and the calls that follow it in the same page of due entries.
  task<> forget_expired_calls(storage::entry first);
  task<> clean_up(std::uint64_t now);
  task<> fire_reminder(storage::entry due, std::uint64_t now);
  task<> run_reminder_hook(const std::string& name, scheduled_timer timer, std::uint64_t now);
  /// Returns true unless the reminder that is firing has been set again or cancelled.
  bool is_firing_unchanged() const;
  std::uint64_t timer_clock() const { return to_micros(runtime().now().time_since_epoch()); }

  actor_storage storage_;
  decoded_state state_;
  unsaved_results unsaved_;
  actor_collections collections_{*this};
  bool has_seen_retry_ = false;
  enum class start_step : std::uint8_t { none, constructor, on_migrate, on_activate } starting_{};
  bool is_active_ = false;  // `on_activate` has completed, and the actor has not been deleted since

  // The current turn.
  bool is_read_only_ = false;
  bool is_delivery_ = false;
  bool has_committed_early_ = false;
  std::uint32_t identified_turns_ = 0;  // distinguishes turns that start in the same microsecond
  std::shared_ptr<transaction> transaction_;
  const call_identity* call_ = nullptr;       // null unless the turn belongs to a call that is logged
  std::uint64_t commit_deadline_ = 0;         // of that call or of a message; see `seal_changes`
  background_state* running_hook_ = nullptr;  // cancelled if the activation ends

  std::unique_ptr<virtual_actor> object_;
  std::unique_ptr<cold_state> cold_;
};

/// Returns true if this turn has the activation's first call, and two owners of the shard have died.
bool is_first_call_after_deaths(activation& actor);

}  // namespace troupe::virtual_actors
