// The turn queue of a service's actor: requests to start, calls that have come back, and continuations.
//
// One turn at a time: whatever is taken from here runs to its next `co_await` before the next thing starts.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <variant>

#include <troupe/base/result.hpp>
#include <troupe/detail/runtime/inbox.hpp>

namespace troupe::runtime {

/// A request that waits for its first turn. It is never deleted on the way, but handed back to the server
/// that received it: a request that nobody answered is answered there, with an error.
class queued_request {
 public:
  virtual void hand_back() noexcept = 0;

 protected:
  ~queued_request() = default;
};
struct hand_back {
  void operator()(queued_request* request) const noexcept { request->hand_back(); }
};

/// A call that has its result, and whose caller is resumed in a turn.
class returned_call {
 public:
  virtual void resume(std::shared_ptr<returned_call> self) = 0;

 protected:
  ~returned_call() = default;
};

class run_queue {
 public:
  using item = std::variant<std::unique_ptr<queued_request, runtime::hand_back>,
                            std::shared_ptr<returned_call>, std::function<void()>>;

  /// False when the actor is gone; then the item is untouched.
  [[nodiscard]] bool put(item& what) { return inbox_.put(what); }
  /// Runs `what` in a turn of the actor, or never if it is gone.
  void post(std::function<void()> what) { inbox_.post(std::move(what)); }
  inbox<item>& items() { return inbox_; }

  /// Takes the turn of an item that is no request.
  static void go_on(item& what) {
    if (auto* const call = std::get_if<std::shared_ptr<returned_call>>(&what)) {
      auto& returned = **call;
      returned.resume(std::move(*call));
    } else {
      std::exchange(std::get<std::function<void()>>(what), nullptr)();
    }
  }

  /// Runs `work` on the node's pool. Before the actor begins, `offers_pool` says how; without it, it runs
  /// here.
  void run_on_pool(std::function<void()> work) const { pool_ ? pool_(std::move(work)) : work(); }
  void offers_pool(std::function<void(std::function<void()>)> pool) { pool_ = std::move(pool); }

  /// Runs `work`, which may block, on the executor that was set before the actor began; without one it runs
  /// here. Errors: the executor's.
  result<void> run_blocking(std::function<void()> work) const;
  using blocking_executor = std::function<result<void>(std::function<void()>)>;
  void set_blocking_executor(blocking_executor executor) { blocking_executor_ = std::move(executor); }

  // Progress, for admission::stuck_detector. The actor writes it, and any thread may read it.

  void count_step() { steps_.store(steps() + 1, std::memory_order_relaxed); }
  std::uint64_t steps() const { return steps_.load(std::memory_order_relaxed); }
  /// True while the actor is being constructed, is in a turn, or holds requests that it could start now.
  void set_active(bool active) { active_.store(active, std::memory_order_relaxed); }
  bool has_work() const { return active_.load(std::memory_order_relaxed) || inbox_.size() > 0; }

  /// The queue of the actor whose turn is running on this thread; null outside of turns.
  static const std::shared_ptr<run_queue>& current();
  /// Like `current`, but outside of turns throws std::logic_error, naming `operation`.
  static const std::shared_ptr<run_queue>& require_current(const char* operation);

  /// Marks this thread as running a turn, while it lives.
  class scope {
   public:
    explicit scope(std::shared_ptr<run_queue> self);
    ~scope();
    scope(const scope&) = delete;
    scope& operator=(const scope&) = delete;

   private:
    std::shared_ptr<run_queue> outer_;
  };

 private:
  inbox<item> inbox_;
  std::function<void(std::function<void()>)> pool_;
  blocking_executor blocking_executor_;
  std::atomic<std::uint64_t> steps_{0};
  std::atomic<bool> active_{true};
};

}  // namespace troupe::runtime
