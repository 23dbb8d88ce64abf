// The interface through which a virtual actor uses its persistent state, timers, reminders and background
// tasks. It is implemented by the activation, the framework's record of one in-memory actor. Comparable to
// `IGrainContext` in Orleans.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include <capnp/any.h>

#include <troupe/schedule.hpp>
#include <troupe/task.hpp>
#include <troupe/timer.hpp>

namespace troupe {

/// The framework's implementation of a virtual actor's state, timers, reminders and background tasks. The
/// classes `virtual_actor`, `state` and `context` forward to the functions of the same names here, and
/// document them.
class activation_context {
 public:
  virtual capnp::AnyPointer::Reader state() const = 0;
  /// Changes the actor's persistent state. `change` is applied to a copy of the state before this function
  /// returns. The returned task completes when that copy is committed.
  virtual task<> save(const std::function<void(capnp::AnyPointer::Builder)>& change) = 0;
  // An empty `timer_schedule` or `reminder_schedule` cancels the timer or reminder called `name`.
  virtual void set_timer(std::string_view name, std::optional<schedule> timer_schedule) = 0;
  virtual void set_reminder(std::string_view name, std::optional<schedule> reminder_schedule) = 0;
  virtual void spawn(task<> background_task) = 0;
  virtual void spawn(task_function background_task) = 0;

 protected:
  ~activation_context() = default;
};

}  // namespace troupe
