// Blocking waits, for threads that do not run actors. In a simulation they advance virtual time instead: see
// net/os_interface.hpp.
#pragma once

#include <functional>
#include <future>

#include <troupe/base/time.hpp>

namespace troupe::runtime {

/// In a simulation, runs it until `is_ready`. Otherwise does nothing.
void before_blocking(const std::function<bool()>& is_ready);

template <class Value>
Value block_on(std::future<Value> future) {
  before_blocking([&] { return future.wait_for(0s) == std::future_status::ready; });
  return future.get();
}

void sleep_for(duration time);

/// Checks `condition` at each `interval` until it holds. Returns false after `timeout`.
bool poll_until(const std::function<bool()>& condition, duration timeout, duration interval = 1ms);

}  // namespace troupe::runtime
