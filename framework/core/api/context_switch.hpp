// Gives part of a task a context of its own, for a hook that runs inside other work.
#pragma once

#include <troupe/context.hpp>

namespace troupe {

/// Until it is destroyed, the task with `environment` belongs to `ctx`, which can interrupt its waits. Create
/// it as a local variable of that task, after `ctx`.
class context_switch {
 public:
  context_switch(detail::task_environment& environment, const context& ctx)
      : environment_(environment), outer_(environment), ctx_(ctx) {
    environment.owner = environment.cancellation = detail::handler_scope::current = &ctx;
  }
  context_switch(const context_switch&) = delete;
  ~context_switch() {
    environment_ = outer_;
    if (detail::handler_scope::current == &ctx_) detail::handler_scope::current = outer_.owner;
  }

 private:
  detail::task_environment& environment_;
  const detail::task_environment outer_;
  const context& ctx_;
};

}  // namespace troupe
