// Blocking waits for threads that do not run actors. In a simulation, these functions advance virtual time
// instead of blocking; see net/os_interface.hpp.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <utility>

#include <troupe/time.hpp>

#include "net/os_interface.hpp"

namespace troupe::runtime {

/// Call this before blocking on `is_ready`. In a simulation, it runs simulated events until `is_ready`
/// returns true, so that the wait cannot deadlock. Otherwise it does nothing.
inline void before_blocking(const std::function<bool()>& is_ready) {
  net::os_interface::current().before_blocking(is_ready);
}

template <class Value>
Value block_on(std::future<Value> future) {
  before_blocking([&] { return future.wait_for(0s) == std::future_status::ready; });
  return future.get();
}

/// Calls `start` with a callback, and returns the value that the callback receives, from any thread. It is
/// the blocking form of `await_callback`. CAF's `scoped_actor` cannot replace it, because that does not
/// advance virtual time. Throws `std::future_error` if the callback is destroyed without a call.
template <class Value, class Start>
Value block_on_callback(Start start) {
  auto promise = std::make_shared<std::promise<Value>>();
  auto future = promise->get_future();
  start([promise = std::move(promise)](Value value) { promise->set_value(std::move(value)); });
  return block_on(std::move(future));
}

/// Like `block_on_callback`, for a callback that takes no argument.
template <class Start>
void block_until_called(Start start) {
  block_on_callback<bool>([&](auto on_value) { start([on_value] { on_value(true); }); });
}

inline void sleep_for(duration time) { net::os_interface::current().sleep(time); }

/// Checks `condition` every `interval`. Returns true as soon as it holds, or false after `timeout`.
inline bool poll_until(const std::function<bool()>& condition, duration timeout, duration interval = 1ms) {
  auto& system = net::os_interface::current();
  for (const auto start = system.now(); !condition(); system.sleep(interval))
    if (system.now() - start >= timeout) return false;
  return true;
}

}  // namespace troupe::runtime
