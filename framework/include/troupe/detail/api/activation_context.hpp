// The interface through which a virtual actor uses its persistent state, timers, reminders and background
// tasks. It is implemented by the activation, the framework's record of one in-memory actor. Comparable to
// `IGrainContext` in Orleans.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include <capnp/any.h>

#include <troupe/schedule.hpp>
#include <troupe/task.hpp>
#include <troupe/timer.hpp>

namespace troupe {

namespace router {
class outgoing_call;
}
namespace wire {
struct waiting_turn;
}

/// The framework's implementation of a virtual actor's state, timers, reminders and background tasks. The
/// classes `virtual_actor`, `state` and `context` forward to the functions of the same names here, and
/// document them.
class activation_context {
 public:
  virtual capnp::AnyPointer::Reader state() const = 0;
  /// Returns the owner of the memory that `state` points into. Each commit of an edit has a new owner.
  virtual std::shared_ptr<const void> state_owner() const = 0;
  /// Waits until `state_owner` differs from `seen`.
  virtual task<> changed(std::shared_ptr<const void> seen) = 0;
  virtual capnp::AnyPointer::Builder edit() = 0;
  virtual task<> commit() = 0;
  // An empty `timer_schedule` or `reminder_schedule` cancels the timer or reminder called `name`.
  virtual void set_timer(std::string_view name, std::optional<schedule> timer_schedule) = 0;
  virtual void set_reminder(std::string_view name, std::optional<schedule> reminder_schedule,
                            std::string_view payload = {}) = 0;
  virtual void send_message(router::outgoing_call& message, duration delay) = 0;
  virtual void set_expiry(std::optional<duration> delay) = 0;
  virtual void delete_actor() = 0;
  virtual void spawn(task<> background_task) = 0;
  virtual void spawn(task_function background_task) = 0;
  /// Identifies the running handler or hook in the calls that it makes, so that a call cycle is detected.
  virtual wire::waiting_turn identify_turn() = 0;

 protected:
  ~activation_context() = default;
};

}  // namespace troupe
