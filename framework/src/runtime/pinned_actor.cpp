#include "runtime/pinned_actor.hpp"

#include <exception>

#include <caf/actor_ostream.hpp>
#include <caf/actor_system.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <caf/send.hpp>

#include "os/fatal.hpp"
#include "runtime/clock.hpp"

namespace troupe::runtime {

pinned_actor::pinned_actor(caf::actor_config& config, caf::execution_unit* executor,
                           const char* critical_component)
    : event_based_actor(config), executor_(executor), commands_(std::make_shared<command_inbox>()) {
  // An unexpected message would be a harmless framework bug, so drop it instead of printing it.
  set_default_handler(caf::drop);
  set_error_handler([](caf::scheduled_actor*, caf::error&) {});
  set_down_handler([](caf::scheduled_actor*, caf::down_msg&) {});
  set_exception_handler(
      [critical_component](caf::scheduled_actor*, std::exception_ptr& thrown) -> caf::error {
        if (critical_component != nullptr) os::abort_with(critical_component, thrown);
        const auto make_exit_reason = [](const char* message) {
          return caf::make_error(caf::sec::runtime_error, std::string(message));
        };
        try {
          std::rethrow_exception(thrown);
        } catch (const std::exception& exception) {
          return make_exit_reason(exception.what());
        } catch (...) {
          return make_exit_reason("an exception that does not derive from std::exception");
        }
      });
}

void pinned_actor::enqueue(caf::mailbox_element_ptr message, caf::execution_unit*) {
  scheduled_actor::enqueue(std::move(message), executor_);
}

void pinned_actor::launch(caf::execution_unit* current_unit, bool, bool hide) {
  if (!hide) register_at_system();
  caf::intrusive_ptr_add_ref(ctrl());
  if (executor_ != nullptr)
    executor_->exec_later(this);
  else
    current_unit->exec_later(this);
}

caf::resumable::subtype_t pinned_actor::subtype() const {
  // CAF's event loop runs only actors that claim to be I/O actors, and forwards all others to the scheduler.
  return executor_ != nullptr ? caf::resumable::io_actor : caf::resumable::scheduled_actor;
}

// Troupe cannot wrap the main function of CAF's pool threads, so uncaught exceptions are reported here.
caf::resumable::resume_result pinned_actor::resume(caf::execution_unit* current_unit, std::size_t) {
  return os::abort_on_exception("actor scheduler", [&] { return run_time_slice(current_unit); });
}

// Processes messages until the mailbox is empty or the time slice ends. CAF's own limit counts messages, but
// one message can run a whole request, so other work on this thread could wait behind dozens of requests.
caf::resumable::resume_result pinned_actor::run_time_slice(caf::execution_unit* current_unit) {
  constexpr std::size_t messages_per_resume = 2;  // with 1, CAF would not check whether more are queued
  auto result = event_based_actor::resume(current_unit, messages_per_resume);
  if (result == resume_later) {
    // Use a longer time slice on CAF's thread pool, where yielding is expensive: the actor moves to another
    // thread, which must first wake up.
    const auto slice_end = troupe::runtime::now() + (executor_ != nullptr ? 1ms : 10ms);
    while (result == resume_later && troupe::runtime::now() < slice_end)
      result = event_based_actor::resume(current_unit, messages_per_resume);
  }
  // If the actor called `request_turn` to be run again, send its wake-up message only now. If the message
  // were sent earlier, the actor would process it immediately instead of yielding its thread. The flag is
  // atomic because another thread may already be running the actor again.
  if (turn_requested_.load(std::memory_order_relaxed) &&
      turn_requested_.exchange(false, std::memory_order_relaxed))
    caf::anon_send(caf::actor_cast<caf::actor>(this), wake_up{});
  return result;
}

std::function<void()> pinned_actor::make_waker() {
  return [self = caf::actor_cast<caf::actor_addr>(this)] {
    if (const auto handle = caf::actor_cast<caf::actor>(self)) caf::anon_send(handle, wake_up{});
  };
}

caf::behavior pinned_actor::make_behavior() {
  begin();
  commands_->open(make_waker());
  return {[this](const wake_up&) {
    run_commands();
    turn();
  }};
}

void pinned_actor::run_commands() {
  commands_->take(command_batch_);
  for (auto& command : command_batch_) command();
  command_batch_.clear();
}

std::string describe_exit_reason(const caf::error& reason) {
  const auto& context = reason.context();
  if (reason.category() == caf::atom("system") && context.size() == 1 &&
      context.match_element<std::string>(0))
    return context.get_as<std::string>(0);
  return caf::to_string(reason);
}

}  // namespace troupe::runtime
