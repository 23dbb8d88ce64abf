#include "api/background_tasks.hpp"

#include <iterator>
#include <utility>

namespace troupe {

namespace {

/// Calls `work` inside a coroutine, so that an exception from the call itself also ends up in the task.
task<> invoke_in_task(const task_function& work, context& ctx) { co_await work(ctx); }

}  // namespace

background_state& background_tasks::start(std::string name, task_function work, time_point deadline) {
  auto& entry = add(std::move(name), deadline);
  entry.work = std::move(work);
  entry.body = invoke_in_task(entry.work, entry.ctx);
  run(entry);
  return entry.state;
}

void background_tasks::start(std::string name, task<> work) {
  auto& entry = add(std::move(name), never);
  entry.body = std::move(work);
  try {
    run(entry);
  } catch (...) {  // the task was empty or had already been started
    tasks_.erase(entry.self);
    throw;
  }
}

background_tasks::record& background_tasks::add(std::string name, time_point deadline) {
  auto& entry = tasks_.emplace_back(*this, std::move(name), deadline);
  entry.self = std::prev(tasks_.end());
  return entry;
}

void background_tasks::run(record& entry) {
  const auto on_done = [](void* argument) {
    auto& finished = *static_cast<record*>(argument);
    finished.owner.finished_.push_back(finished.self);
  };
  entry.body.start(on_done, &entry, &entry.ctx);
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
