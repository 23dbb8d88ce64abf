// Polling for a condition that the cluster reaches asynchronously.
#pragma once

#include <chrono>
#include <thread>

#include <troupe/time.hpp>

namespace troupe::command {

/// Polls `condition` every 100 ms. Returns true as soon as it holds, or false after `timeout`. `timeout` is
/// added to the current time, so it must not be `duration::max()`.
template <class Condition>
bool eventually(duration timeout, Condition condition) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return true;
}

}  // namespace troupe::command
