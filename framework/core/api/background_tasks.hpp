// The tasks of one actor that belong to no request. Each has a `context` of its own. Not thread-safe: only
// that actor may use this class.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/context.hpp>

#include "api/cancellation_scope.hpp"
#include "api/handler_host.hpp"

namespace troupe {

/// What a `context` has in place of a request.
struct background_state {
  std::string name;  // for log lines, such as "a background task"
  time_point deadline = never;
  bool cancelled = false;
  cancellation_scope scope;
  rpc::trace_position origin{};  // unset unless the task continues a trace

  /// Cancels the context, which interrupts its waits.
  void cancel() {
    cancelled = true;
    scope.interrupt_waits();
  }
};

class background_tasks {
 public:
  /// Called from a `catch` block with the name of the task that threw. It may rethrow the exception.
  using failure_handler = std::function<void(const std::string& name)>;

  /// `channel` and `host` must outlive this object.
  background_tasks(const std::shared_ptr<router::channel>& channel, handler_host& host,
                   failure_handler on_failure)
      : channel_(channel), host_(host), on_failure_(std::move(on_failure)) {}

  /// Runs `work` until it first suspends. Calls that it makes with its context inherit `deadline`. The result
  /// is valid for as long as `work` is kept alive.
  background_state& start(std::string name, task_function work, time_point deadline = never);

  /// Cancels the contexts of all tasks, which interrupts their waits. An `operation_cancelled` that then ends
  /// a task is not a failure.
  void cancel_all();
  /// Destroys the finished tasks and reports their exceptions. Call it after each item of the run queue.
  void reap() {
    if (!finished_.empty()) reap_finished();
  }
  bool empty() const { return tasks_.empty(); }
  /// Returns true if a task is in an `uninterruptible` section.
  bool has_open_section() const;
  /// Destroys all tasks where they are suspended, and returns their names. Must not be called from one of
  /// them.
  std::vector<std::string> destroy_all();
  /// Reports the current exception, for a task that continues after it. Must be called in a `catch` block.
  void report_failure(const std::string& name) const { on_failure_(name); }

 private:
  struct record {
    record(background_tasks& tasks, std::string name, time_point deadline)
        : owner(tasks),
          state{.name = std::move(name), .deadline = deadline},
          ctx(state, tasks.channel_, tasks.host_) {}

    background_tasks& owner;
    std::list<record>::iterator self;
    // The members are destroyed in reverse order, and each refers to the earlier ones.
    background_state state;
    context ctx;
    task_function work;
    detail::abandon_scope sections;
    task<> body;
  };

  void reap_finished();

  const std::shared_ptr<router::channel>& channel_;
  handler_host& host_;
  failure_handler on_failure_;
  std::list<record> tasks_;
  std::vector<std::list<record>::iterator> finished_;
};

}  // namespace troupe
