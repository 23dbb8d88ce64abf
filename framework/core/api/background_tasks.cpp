#include "api/background_tasks.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe {

namespace {

/// Calls `work` inside a coroutine, so that an exception from the call itself also ends up in the task.
task<> invoke_in_task(const task_function& work, context& ctx) { co_await work(ctx); }

}  // namespace

background_state& background_tasks::start(std::string name, task_function work, time_point deadline) {
  auto& entry = tasks_.emplace_back(*this, std::move(name), deadline);
  entry.self = std::prev(tasks_.end());
  entry.work = std::move(work);
  entry.body = invoke_in_task(entry.work, entry.ctx);
  const auto on_done = [](void* argument) {
    auto& finished = *static_cast<record*>(argument);
    finished.owner.finished_.push_back(finished.self);
  };
  entry.body.start_in(entry.sections.nest_in({&entry.ctx, &entry.ctx}), on_done, &entry);
  return entry.state;
}

bool background_tasks::has_open_section() const {
  return std::ranges::any_of(tasks_, [](const record& entry) { return entry.sections.has_open_section(); });
}

void background_tasks::cancel_all() {
  for (auto& entry : tasks_) entry.state.cancel();
}

std::vector<std::string> background_tasks::destroy_all() {
  std::vector<std::string> names;
  for (const auto& entry : tasks_) names.push_back(entry.state.name);
  finished_.clear();
  // The destructor of a task's local variable may start another task or cancel a timer.
  std::exchange(tasks_, {}).clear();
  return names;
}

void background_tasks::reap_finished() {
  for (const auto entry : std::exchange(finished_, {})) {
    const auto exception = entry->body.failure();
    const auto name = std::move(entry->state.name);
    const bool was_cancelled = entry->state.cancelled;
    tasks_.erase(entry);
    if (!exception) continue;
    try {
      std::rethrow_exception(exception);
    } catch (const operation_cancelled&) {
      if (!was_cancelled) on_failure_(name);
    } catch (...) {
      on_failure_(name);
    }
  }
}

}  // namespace troupe
