#include "runtime/caf/executor_actor.hpp"

#include <exception>
#include <utility>

#include <caf/message_handler.hpp>
#include <caf/sec.hpp>

#include <troupe/result.hpp>

#include "base/os/fatal.hpp"

namespace troupe::runtime {

namespace {

using wake_up = caf::tick_atom;

constexpr const char* default_component = "actor scheduler";

}  // namespace

actor_address address_of(caf::actor_addr actor) {
  return actor_address(std::make_shared<const actor_address::impl>(actor_address::impl{std::move(actor)}));
}

const actor_address::impl& actor_address::get() const {
  TROUPE_INVARIANT(impl_ != nullptr);
  return *impl_;
}

void actor_address::wake() const {
  if (const auto receiver = handle_of(*this)) caf_adapter::send(receiver, wake_up{});
}

caf::behavior actor_state::make_behavior(caf::event_based_actor&) { return {}; }

executor_bound_actor::executor_bound_actor(caf::actor_config& config, os::executor& target,
                                           std::shared_ptr<void> token, const char* component)
    : bound_actor(config, [this](caf::resumable& job) { schedule_job(job); }),
      lifetime(std::move(token)),
      executor(target) {
  set_exception_handler([component](std::exception_ptr& thrown) -> caf::error {
    os::abort_with(component != nullptr ? component : default_component, thrown);
  });
}

void executor_bound_actor::schedule_job(caf::resumable& job) {
  if (&job != this) return caf_adapter::schedule(home_system(), job);
  executor.post([this] { run(); });
}

/// Uses the reference that CAF has passed to `schedule_job`.
void executor_bound_actor::run() {
  constexpr std::size_t max_messages = 2;  // With 1, CAF would not check whether the mailbox is empty.
  os::ensure_signal_stack();               // CAF starts the threads of the pool.
  const auto result = resume(&unit(), max_messages);
  after_run();
  if (result == resume_later) return schedule_job(*this);
  intrusive_ptr_release(ctrl());
}

executor_actor::executor_actor(caf::actor_config& config, os::executor* target, std::shared_ptr<void> token,
                               std::shared_ptr<actor_state> state, std::function<next_step()> on_wake_up)
    : executor_bound_actor(config, *target, std::move(token), state->critical_component_),
      state_(std::move(state)),
      on_wake_up_(std::move(on_wake_up)),
      self_(caf::actor_cast<caf::actor>(this)) {}

caf::behavior executor_actor::make_behavior() {
  const caf::message_handler wake_up_handler{[this](wake_up) {
    const auto step = on_wake_up_();
    if (step == next_step::yield) must_wake_again_ = true;
    if (step == next_step::exit) exit();
  }};
  return wake_up_handler.or_else(state_->make_behavior(*this));
}

void executor_actor::finish_message() {
  state_->on_message_handled();
  if (state_->exit_reason_) exit();
}

void executor_actor::after_run() {
  // If this message were sent from the handler, the actor would process it immediately instead of yielding.
  if (must_wake_again_.exchange(false)) caf_adapter::send(caf::actor_cast<caf::actor>(this), wake_up{});
}

// CAF 1.x sends the down messages before it calls `on_exit`, and a monitor may then free what the actor uses.
void executor_actor::exit() {
  os::abort_on_exception(default_component, [this] { state_->finish(); });
  const auto& failure = *state_->exit_reason_;
  quit(failure.empty() ? caf::error() : caf::make_error(caf::sec::runtime_error, failure));
}

void executor_actor::on_exit() {
  // CAF ends an actor only after a message without a handler. The node would then look alive and do nothing.
  TROUPE_INVARIANT(state_->exit_reason_.has_value());
  on_wake_up_ = nullptr;
  state_ = nullptr;
  self_ = nullptr;
}

}  // namespace troupe::runtime
