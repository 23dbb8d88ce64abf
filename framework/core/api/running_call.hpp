// Records which call and which virtual actor the current thread is working for. Crash reports need that, and
// so do outgoing calls, which must not reveal state that the actor has not committed yet.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include <troupe/ids.hpp>

#include "runtime/output_gate.hpp"
#include "runtime/repeat_guard.hpp"

namespace troupe {

namespace router {
class outgoing_call;
}

/// It stays valid after the call has ended, because the names are those of the compiled schema.
struct call_label {
  std::string_view service, method;  // empty if there is no call
  identity caller{};
  call_id call{};
};

/// Returns the call whose handler, or whose job of `on_thread` or `on_pool`, this thread is running. Does not
/// allocate or lock.
call_label running_call();

/// Writes to the actor store that one piece of work has crashed this process, and calls `on_done` if that
/// succeeds. Thread-safe, and independent of the actor's lifetime.
using crash_recorder = std::function<void(std::function<void()> on_done)>;

// These three functions return null unless this thread is working for a virtual actor.

/// `is_for_callback` blames a callback of the running work, which can crash after that work has succeeded.
crash_recorder running_crash_recorder(bool is_for_callback = false);
std::shared_ptr<runtime::gate_source> running_gates();
/// Also returns null if the actor's state is durable.
std::shared_ptr<runtime::output_gate> running_gate();

/// If this thread is working for a virtual actor, makes `call` wait until the actor's state is durable, and
/// keeps a retry of the turn from repeating it. REQUIRES: the call's traits are set.
void tie_to_running_turn(router::outgoing_call& call);

/// What a job or a callback inherits from the handler that has started it.
struct job_origin {
  call_label label{};
  std::shared_ptr<runtime::gate_source> gates;
  crash_recorder record_crash{};
  std::shared_ptr<runtime::repeat_guard> guard{};
};

job_origin running_origin(bool is_for_callback = false);

/// Attributes this thread to `origin`, which must outlive this object.
class job_scope {
 public:
  explicit job_scope(const job_origin& origin);
  job_scope(const job_scope&) = delete;
  ~job_scope();

 private:
  const job_origin* previous_;
};

/// Attributes `callback` to the running virtual actor, if there is one.
template <class... Arguments>
void inherit_origin(std::function<void(Arguments...)>& callback) {
  if (running_gates())
    callback = [origin = running_origin(true), inner = std::move(callback)](Arguments... arguments) {
      const job_scope scope(origin);
      inner(std::move(arguments)...);
    };
}

}  // namespace troupe
