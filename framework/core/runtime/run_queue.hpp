// The executor of all coroutines: a queue of new requests, completed outgoing calls and continuations, with
// timers. Each service instance and each task runner has one, and so does the gateway on each event loop.
//
// The queue's owner, which this file calls its actor, runs one item at a time, until the item finishes or
// suspends in a `co_await`.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/time.hpp>

#include "runtime/inbox.hpp"

namespace troupe::net {
class event_loop;
}

namespace troupe::runtime {

struct job_pool;

/// The timers of one actor, which implement `sleep` and `with_timeout`.
///
/// Most timeouts are cancelled long before they are due. The table therefore asks the event loop for a
/// wake-up only at its earliest due time, and cancelling a timer frees its memory immediately. Not
/// thread-safe: only the actor that owns the table may use it.
class timer_table {
 public:
  /// Identifies a timer by its due time and a sequence number.
  using id = std::pair<time_point, std::uint64_t>;
  /// Runs a callback on the table's actor after a delay, or earlier.
  using scheduler = std::function<void(duration, std::function<void()>)>;

  /// Must be called before the first `add`.
  void set_scheduler(scheduler schedule) { schedule_ = std::move(schedule); }

  /// Runs `callback` on the actor after `delay`, which may have any value. Throws `std::logic_error` if the
  /// table has no scheduler.
  id add(duration delay, std::function<void()> callback);
  /// Does nothing if the timer has already fired.
  void cancel(const id& timer) { timers_.erase(timer); }

 private:
  void request_wake_up(time_point current);
  void on_wake_up(time_point requested_for);

  scheduler schedule_;
  std::map<id, std::function<void()>> timers_;
  std::set<time_point> requested_wake_ups_;
  std::uint64_t next_sequence_ = 0;
};

/// A queued request whose handler has not started yet. Instead of deleting a request, the queue hands it back
/// to the node's server actor, which sends an error response if the request has no response yet.
class queued_request {
 public:
  virtual void return_to_server() noexcept = 0;

 protected:
  ~queued_request() = default;
};
struct request_returner {
  void operator()(queued_request* request) const noexcept { request->return_to_server(); }
};

/// An outgoing call that has completed. The actor that made the call invokes `resume` to deliver the result.
class completed_call {
 public:
  virtual void resume(std::shared_ptr<completed_call> self) = 0;

 protected:
  ~completed_call() = default;
};

class run_queue {
 public:
  using item = std::variant<std::unique_ptr<queued_request, runtime::request_returner>,
                            std::shared_ptr<completed_call>, std::function<void()>>;

  /// Creates a queue whose timers and outgoing calls use `loop`. The loop must outlive the queue's actor.
  static std::shared_ptr<run_queue> make(net::event_loop& loop);
  /// Creates a queue without timers.
  explicit run_queue(std::size_t loop_index = 0) : loop_index_(loop_index) {}

  std::size_t loop_index() const { return loop_index_; }
  /// Moves `entry` into the queue. If the actor has exited, returns false and leaves `entry` unchanged.
  [[nodiscard]] bool put(item& entry) { return inbox_.put(entry); }
  /// Queues `continuation` to run on the actor, or drops it if the actor has exited.
  void post(std::function<void()> continuation) { inbox_.post(std::move(continuation)); }
  inbox<item>& items() { return inbox_; }
  /// Returns the actor's timers. Only the actor may use them.
  timer_table& timers() { return timers_; }

  /// What the actor does around the items that `run` runs.
  class observer {
   public:
    /// Called before the first item.
    virtual void on_batch() {}
    /// Called in the `catch` block if an item throws. An exception from this function ends `run`.
    virtual void on_exception() = 0;
    /// Called after each item that has run.
    virtual void on_step() {}
    /// Receives the new requests, after all other items have run.
    virtual void on_request(std::unique_ptr<queued_request, request_returner>) {}

   protected:
    ~observer() = default;
  };
  /// Runs the items that are queued now. REQUIRES: this is the `current` queue.
  void run(observer& actor);
  /// Drops the queued items, and rejects all further ones.
  void close();

  /// Delivers the result of a completed call, or runs a posted function. REQUIRES: `entry` is not a request.
  static void run_continuation(item& entry) {
    if (auto* const call = std::get_if<std::shared_ptr<completed_call>>(&entry)) {
      auto& completed = **call;
      completed.resume(std::move(*call));
    } else {
      std::exchange(std::get<std::function<void()>>(entry), nullptr)();
    }
  }

  /// The node's pools for `on_pool` and `on_thread`. They are null if the actor belongs to no node, and jobs
  /// then run inline. Set them before the actor starts.
  std::shared_ptr<const job_pool> worker_pool, blocking_pool;

  // Progress indicators. A service that has work but whose step count does not advance is stuck. The actor
  // writes these values, and any thread may read them.

  void count_step() { steps_.store(steps() + 1, std::memory_order_relaxed); }
  std::uint64_t steps() const { return steps_.load(std::memory_order_relaxed); }
  /// Records whether the actor is active: being constructed, running code, or holding requests that it could
  /// start now.
  void set_active(bool active) { active_.store(active, std::memory_order_relaxed); }
  bool has_work() const { return active_.load(std::memory_order_relaxed) || inbox_.size() > 0; }

  /// Returns the queue of the actor that is running on this thread, or null if no actor is.
  static const std::shared_ptr<run_queue>& current();
  /// Like `current`, but instead of returning null, throws a `std::logic_error` that names `operation`.
  static const std::shared_ptr<run_queue>& require_current(const char* operation);

  /// Makes a queue the `current` one on this thread for the lifetime of this object.
  class scope {
   public:
    explicit scope(std::shared_ptr<run_queue> self);
    ~scope();
    scope(const scope&) = delete;
    scope& operator=(const scope&) = delete;

   private:
    std::shared_ptr<run_queue> previous_;
  };

 private:
  const std::size_t loop_index_;
  inbox<item> inbox_;
  std::vector<item> batch_;
  timer_table timers_;
  std::atomic<std::uint64_t> steps_{0};
  std::atomic<bool> active_{true};
};

}  // namespace troupe::runtime
