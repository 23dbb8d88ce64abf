#include "runtime/pinned_actor.hpp"

#include <cstdint>
#include <exception>
#include <string>
#include <utility>

#include "base/os/fatal.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"

namespace troupe::runtime {

namespace {

constinit thread_local wake_batch* current_wake_batch = nullptr;

std::string describe_failure(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& exception) {
    return *exception.what() != '\0' ? exception.what() : "an exception without a message";
  } catch (...) {
    return "an exception that does not derive from std::exception";
  }
}

}  // namespace

/// Ensures that an actor has at most one wake-up message in its mailbox, and gets none while it is running.
class wake_state : public std::enable_shared_from_this<wake_state> {
 public:
  /// Sends a wake-up message. It is set before the actor first runs.
  std::function<void()> send;
  /// For direct wake-ups. Accessed only on the actor's loop, and null once the actor has exited.
  pinned_actor* actor = nullptr;

  void wake() {
    if (phase_.exchange(phase::woken) != phase::idle) return;
    if (current_wake_batch == nullptr) return send();
    current_wake_batch->delayed_.push_back(shared_from_this());
  }
  /// Makes this thread's writes visible to the next batch. CAF's mailbox does so too, but ThreadSanitizer
  /// cannot see that. REQUIRES: the actor is not idle.
  void hand_over() { (void)phase_.exchange(phase::woken); }
  /// The actor calls this before it looks at its inboxes.
  void begin_batch() { (void)phase_.exchange(phase::running); }
  /// Returns false if the actor has been woken since `begin_batch`, and so must run again.
  bool try_sleep() {
    auto expected = phase::running;
    return phase_.compare_exchange_strong(expected, phase::idle);
  }

 private:
  enum class phase : std::uint8_t { idle, woken, running };

  std::atomic<phase> phase_{phase::woken};
};

wake_batch::wake_batch() : outer_(std::exchange(current_wake_batch, this)) {}

wake_batch::~wake_batch() {
  current_wake_batch = outer_;
  for (const auto& actor : delayed_) actor->send();
}

pinned_actor::pinned_actor(const char* critical_component)
    : actor_state(critical_component), wake_state_(std::make_shared<wake_state>()) {}

std::function<void()> pinned_actor::make_waker() const {
  return [state = wake_state_] { state->wake(); };
}

std::function<void()> pinned_actor::make_direct_waker(os::executor& loop) {
  wake_state_->actor = this;
  return [&loop, state = wake_state_] {
    loop.post([state] {
      auto* const actor = state->actor;
      if (actor == nullptr) return;
      actor->run_once();
      if (actor->exit_reason_ || actor->is_batch_requested_) state->wake();
    });
  };
}

void pinned_actor::request_exit() {
  is_exit_requested_ = true;
  wake_state_->wake();
}

void pinned_actor::wait_for_exit() const {
  before_blocking([this] { return has_exited_.load(); });
  has_exited_.wait(false);
}

void pinned_actor::start(actor_address address, std::function<void()> send_wake_up) {
  address_ = std::move(address);
  wake_state_->send = std::move(send_wake_up);
  wake_state_->hand_over();
  wake_state_->send();
}

next_step pinned_actor::run(duration time_slice) {
  for (auto slice_end = never;;) {
    wake_state_->begin_batch();
    run_once();
    if (exit_reason_ || std::exchange(is_batch_requested_, false)) break;
    if (wake_state_->try_sleep()) return next_step::wait;
    const auto current = now();
    if (current >= slice_end) break;
    if (slice_end == never) slice_end = current + time_slice;
  }
  const auto step = exit_reason_ ? next_step::exit : next_step::yield;
  wake_state_->hand_over();
  return step;
}

void pinned_actor::run_once() {
  if (exit_reason_) return;
  try {
    if (!std::exchange(has_begun_, true)) begin();
    if (is_exit_requested_) quit();
    if (!exit_reason_) run_batch();
  } catch (...) {
    if (critical_component_ != nullptr) os::abort_with(critical_component_, std::current_exception());
    exit_reason_ = describe_failure(std::current_exception());
  }
}

void pinned_actor::on_message_handled() {
  run_once();
  if (is_batch_requested_) wake_state_->wake();
}

void pinned_actor::finish() {
  wake_state_->actor = nullptr;
  on_exit();
  has_exited_ = true;
  has_exited_.notify_all();
}

}  // namespace troupe::runtime
