// Blocking waits for threads that do not run actors. In a simulation, these functions advance virtual time
// instead of blocking; see net/os_interface.hpp.
#pragma once

#include <functional>
#include <future>

#include <troupe/time.hpp>

namespace troupe::runtime {

/// Call this before blocking on `is_ready`. In a simulation, it runs simulated events until `is_ready`
/// returns true, so that the wait cannot deadlock. Otherwise it does nothing.
void before_blocking(const std::function<bool()>& is_ready);

template <class Value>
Value block_on(std::future<Value> future) {
  before_blocking([&] { return future.wait_for(0s) == std::future_status::ready; });
  return future.get();
}

void sleep_for(duration time);

/// Checks `condition` every `interval`. Returns true as soon as it holds, or false after `timeout`.
bool poll_until(const std::function<bool()>& condition, duration timeout, duration interval = 1ms);

}  // namespace troupe::runtime
