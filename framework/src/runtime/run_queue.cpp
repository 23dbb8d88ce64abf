#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe::runtime {

namespace {

// The queue of the actor that is running on this thread, if any.
thread_local std::shared_ptr<run_queue> current_queue;

}  // namespace

const std::shared_ptr<run_queue>& run_queue::current() { return current_queue; }

const std::shared_ptr<run_queue>& run_queue::require_current(const char* operation) {
  if (current_queue) return current_queue;
  throw std::logic_error(std::string(operation) + " was used outside of a service; use it in a handler");
}

run_queue::scope::scope(std::shared_ptr<run_queue> self)
    : previous_(std::exchange(current_queue, std::move(self))) {}

run_queue::scope::~scope() { current_queue = std::move(previous_); }

}  // namespace troupe::runtime
