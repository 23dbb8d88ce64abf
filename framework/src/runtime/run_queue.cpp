#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe::runtime {

namespace {

// Per thread, not per process: which actor's turn this is, as CAF itself keeps it for logging.
thread_local std::shared_ptr<run_queue> running;

}  // namespace

const std::shared_ptr<run_queue>& run_queue::current() { return running; }

const std::shared_ptr<run_queue>& run_queue::require_current(const char* operation) {
  if (running) return running;
  throw std::logic_error(std::string(operation) + " was used outside of a service; use it in a handler");
}

result<void> run_queue::run_blocking(std::function<void()> work) const {
  if (blocking_executor_) return blocking_executor_(std::move(work));
  work();
  return {};
}

run_queue::scope::scope(std::shared_ptr<run_queue> self) : outer_(std::exchange(running, std::move(self))) {}

run_queue::scope::~scope() { running = std::move(outer_); }

}  // namespace troupe::runtime
