#include "runtime/pinned_actor.hpp"

#include <exception>

#include <caf/actor_ostream.hpp>
#include <caf/actor_system.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <caf/send.hpp>

#include "os/fatal.hpp"
#include "runtime/clock.hpp"

namespace troupe::runtime {

pinned_actor::pinned_actor(caf::actor_config& config, caf::execution_unit* where, const char* part)
    : event_based_actor(config), where_(where), commands_(std::make_shared<command_inbox>()) {
  // Messages that no behaviour matches are a bug of ours and harmless: dropped, not printed.
  set_default_handler(caf::drop);
  set_error_handler([](caf::scheduled_actor*, caf::error&) {});
  set_down_handler([](caf::scheduled_actor*, caf::down_msg&) {});
  set_exception_handler([part](caf::scheduled_actor*, std::exception_ptr& thrown) -> caf::error {
    if (part != nullptr) os::abort_with(part, thrown);
    const auto end_by = [](const char* problem) {
      return caf::make_error(caf::sec::runtime_error, std::string(problem));
    };
    try {
      std::rethrow_exception(thrown);
    } catch (const std::exception& problem) {
      return end_by(problem.what());
    } catch (...) {
      return end_by("something that is no exception");
    }
  });
}

void pinned_actor::enqueue(caf::mailbox_element_ptr what, caf::execution_unit*) {
  scheduled_actor::enqueue(std::move(what), where_);
}

void pinned_actor::launch(caf::execution_unit* from, bool, bool hide) {
  if (!hide) register_at_system();
  caf::intrusive_ptr_add_ref(ctrl());
  if (where_ != nullptr)
    where_->exec_later(this);
  else
    from->exec_later(this);
}

caf::resumable::subtype_t pinned_actor::subtype() const {
  // CAF's event loop keeps only what it takes for an I/O actor, and passes the rest on to the scheduler.
  return where_ != nullptr ? caf::resumable::io_actor : caf::resumable::scheduled_actor;
}

// CAF starts the threads of its pool itself, so this is the outermost place that sees their exceptions.
caf::resumable::resume_result pinned_actor::resume(caf::execution_unit* on, std::size_t) {
  return os::abort_on_exception("actor scheduler", [&] { return run_time_slice(on); });
}

// By time, whatever CAF allows in messages: each may be a whole request, and whoever waits for the same
// thread (other services, the sockets, the worker watch) would wait for dozens of them.
caf::resumable::resume_result pinned_actor::run_time_slice(caf::execution_unit* on) {
  constexpr std::size_t at_once = 2;  // with one CAF would not look whether there is another
  auto result = event_based_actor::resume(on, at_once);
  if (result == resume_later) {
    // From the pool another of its threads takes the actor next, and that one has to wake up first.
    const auto until = troupe::runtime::now() + (where_ != nullptr ? 1ms : 10ms);
    while (result == resume_later && troupe::runtime::now() < until)
      result = event_based_actor::resume(on, at_once);
  }
  // From here on another thread may have resumed it already. The message is not sent in the turn itself: the
  // actor would go on with it at once.
  if (again_.load(std::memory_order_relaxed) && again_.exchange(false, std::memory_order_relaxed))
    caf::anon_send(caf::actor_cast<caf::actor>(this), wake_up{});
  return result;
}

std::function<void()> pinned_actor::waker() {
  return [self = caf::actor_cast<caf::actor_addr>(this)] {
    if (const auto alive = caf::actor_cast<caf::actor>(self)) caf::anon_send(alive, wake_up{});
  };
}

caf::behavior pinned_actor::make_behavior() {
  begin();
  commands_->open(waker());
  return {[this](const wake_up&) {
    run_commands();
    turn();
  }};
}

void pinned_actor::run_commands() {
  commands_->take(taken_);
  for (auto& command : taken_) command();
  taken_.clear();
}

std::string reason_text(const caf::error& reason) {
  const auto& context = reason.context();
  if (reason.category() == caf::atom("system") && context.size() == 1 &&
      context.match_element<std::string>(0))
    return context.get_as<std::string>(0);
  return caf::to_string(reason);
}

}  // namespace troupe::runtime
