// The activation manager runs the virtual actors of one service instance (instance_group.hpp). It is
// single-threaded: all of its code runs on that instance's run queue. See concepts/virtual-actors.md.
//
// A call waits until this replica serves the target actor's shard (shard_ownership.hpp) and the actor is
// free. The actor is activated (loaded into memory) if necessary. The next call starts as soon as the handler
// has finished. The response waits until the state that the handler saw is durable, and is sent only if that
// in-memory instance is still valid, and so is this replica's lease on the shard. A periodic tick fires
// timers, deactivates idle actors, and drives the `handoff_manager` and the `due_scanner`s.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "virtual_actors/activation/activation_table.hpp"
#include "virtual_actors/activation/background_loads.hpp"
#include "virtual_actors/activation/handoff_manager.hpp"
#include "virtual_actors/ownership/due_scanner.hpp"
#include "virtual_actors/ownership/receiver_directory.hpp"
#include "virtual_actors/ownership/shard_coordinator.hpp"
#include "virtual_actors/ownership/shard_ownership.hpp"

namespace troupe::virtual_actors {

/// A turn is one run of `work`, such as a call's handler or a timer, with exclusive access to one actor.
struct turn {
  actor_key key;
  sharding::shard shard = 0;
  std::function<task<>(activation&)> work;
  /// Returns true if the caller will still be waiting for the response at the given time. Null for work that
  /// has no caller, such as a timer. Such work does not reset the actor's idle timeout.
  std::function<bool(time_point)> is_awaited;
  /// Points to the moving average of the called method's execution time. The `activation_manager` updates the
  /// average, and uses it to reject queued calls that would miss their deadline. May be null.
  duration* mean_duration = nullptr;
  /// For a nested call (one made by a handler), the time at which the outermost call started. Otherwise
  /// `never`.
  time_point chain_started = never;
  /// If false, the work runs without activating the actor, so `activation::object` may be null.
  bool needs_object = true;
  /// If true, the work is queued even beyond `hosting.actors.max_queued_calls`.
  bool ignores_queue_limit = false;
  /// True for a durable message. It goes to the front of the queue, because its inbox has already waited
  /// there.
  bool is_delivery = false;
  /// If false, the outcome does not wait for the commit or the lease, because no caller outside this actor
  /// sees it.
  bool has_response = true;
  /// True for a read, which may join the turn of another read; see `run_read`.
  bool can_share = false;
  /// The context of the call, or null for other work.
  context* call_context = nullptr;
  /// The time limit of `work`. Hooks need none here, because `activation` limits each of them.
  std::optional<duration> time_limit;
  /// For a stream, sends the items whose state is durable, and queues the others.
  std::function<void()> flush_output;
  std::string_view method{};  // empty unless the work is a call or a message
};

struct done {};
/// The work started, but its result must be discarded because the actor's in-memory instance became invalid,
/// for example after a save conflict.
struct abandoned {
  std::string reason;
};
using turn_outcome = std::variant<done, redirection, abandoned>;

/// Runs the handler of a unary `readOnly` method, and destroys it if the call of `ctx` is cancelled or
/// reaches its deadline. While the handler is suspended, other reads can join its turn.
task<> run_read(activation& actor, const context& ctx, task<> handler);

class activation_manager final : public actor_instance {
 public:
  /// REQUIRES: the first manager of `actor_context.group` is that of the coordinator's instance.
  explicit activation_manager(runtime_context actor_context);
  activation_manager(const activation_manager&) = delete;
  ~activation_manager();

  /// Runs `request`, which must outlive the task. Commits the work's changes unless it throws, and propagates
  /// its exceptions. Throws `application_error` if the actor cannot be activated or is overloaded.
  task<turn_outcome> run_turn(const turn& request, time_point now);
  /// Runs `request.work`, which may only read, alongside the actor's turns. The work is destroyed and
  /// reported as `abandoned` if the actor's in-memory instance ends, or if it is a stream and this replica's
  /// lease expires. Otherwise like `run_turn`.
  task<turn_outcome> run_interleaved(const turn& request, bool is_stream);
  /// Starts `work` and keeps it alive until it completes. The task must not throw.
  void start_background_task(task<> work);

  /// Sets the two members of `runtime_context` with these names. Must be called before the first turn, unless
  /// they were already set.
  void connect(decltype(runtime_context::make_context) make_context,
               std::shared_ptr<router::channel> channel) {
    runtime_.make_context = std::move(make_context);
    runtime_.channel = std::move(channel);
  }

  const runtime_context& runtime() const { return runtime_; }
  const sharding::shard_lease_manager& leases() const { return ownership_.leases(); }
  const activation_table& table() const { return table_; }
  shard_ownership& ownership() { return ownership_; }

  void wake(const wakeup& target) override;
  bool has_backlog() const override;
  void update_ownership() override { ownership_.update(); }
  void request_heartbeat() override { coordinator_->request_heartbeat(); }
  shard_coordinator& coordinator() override { return *coordinator_; }

 private:
  /// Waits for exclusive access to the actor and returns it marked as busy. If this replica cannot run the
  /// call, returns a `redirection` with the node to try next.
  task<std::variant<activation_ptr, redirection>> acquire(const turn& request, time_point now);
  /// Waits in the busy actor's queue until `request` may run. Returns false if the actor's in-memory instance
  /// ends first. Throws `application_error` if the queue is full or the caller's deadline is too close.
  task<bool> wait_for_turn(const activation_ptr& actor, const turn& request, time_point now);
  /// Loads the actor and creates its object, as far as `request` needs that and it has not happened yet.
  task<std::optional<redirection>> prepare(activation& actor, const turn& request);
  /// Releases the actor after a turn, and waits until the response may be sent.
  task<turn_outcome> finish(const activation_ptr& actor, const turn& request, bool must_restart);
  /// Waits until `gate`, which may be null, is resolved and this replica has a lease. Gives up just before
  /// the deadline, so that the caller learns the cause.
  task<turn_outcome> confirm(activation& actor, const turn& request, gate_ptr gate);
  /// Gives up exclusive access to the actor and passes it to the next queued call, if there is one.
  void release(const activation_ptr& actor);

  /// Returns the actor once it is active, without waiting for a turn if it already is. Returns a
  /// `redirection` as `acquire` does.
  task<std::variant<activation_ptr, redirection>> find_active(const turn& request);
  /// Completes when `actor` may no longer serve an interleaved call or a stream.
  task<> wait_until_stale(activation& actor, bool is_stream) const;
  /// Ends the open streams if this replica's lease has expired. If it stays expired for another period, the
  /// store hangs. The actors then stop waiting for it, so that their calls are retried or fail with the
  /// cause.
  void check_lease(time_point now);

  void schedule_tick_by(time_point deadline);
  void tick();
  void start_due_work(time_point now);
  /// Returns true if another timer, reminder or message may start.
  bool has_capacity() const;
  void collect_idle(time_point now);
  /// Runs the actor's `on_deactivate` hook and removes the actor from memory.
  /// REQUIRES: `actor` is not busy.
  task<> deactivate(activation_ptr actor);
  task<> fire_timer(actor_key key, sharding::shard shard);
  /// Runs the actor's timers, reminders and messages for as long as they have waited for its calls, so that
  /// each side can get half of a busy actor's time.
  task<> run_due_work(activation& actor, time_point queued_at);
  /// Lets the message that the inbox is delivering have the actor, and then takes the actor back. Returns
  /// false if the message does not arrive in time.
  task<bool> lend_to_delivery(activation& actor, time_point deadline) const;
  void update_alarm(activation& actor, time_point earliest);
  /// Activates the actor of `actor_class::resident_key` if this replica owns it and it is not in memory.
  void activate_resident(time_point now);

  runtime_context runtime_;
  receiver_directory receivers_;
  activation_table table_;
  background_loads loads_{runtime_, table_};
  std::unique_ptr<shard_coordinator> coordinator_;  // null except in `instance_group::coordinator_instance`
  shard_ownership ownership_;
  handoff_manager handoffs_;
  async_event lease_expired_;
  std::uint64_t scanned_changes_ = 0;   // of the ownership and the table
  time_point lease_missed_at_ = never;  // not the expiry, so that a pause of this process does not count
  time_point next_tick_ = never;
  time_point next_resident_attempt_{};
  std::list<task<>> background_tasks_;
  due_scanner due_scanner_, inbox_scanner_, hold_scanner_;
};

}  // namespace troupe::virtual_actors
