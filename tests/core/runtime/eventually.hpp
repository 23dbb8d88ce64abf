// A polling helper for conditions that other threads make true.
#pragma once

#include <thread>

#include "runtime/clock.hpp"

namespace troupe::test {

/// Polls `condition` until it is true. Returns false if 30 seconds pass first.
template <class Condition>
bool eventually(Condition condition) {
  const auto deadline = runtime::now() + 30s;
  while (!condition()) {
    if (runtime::now() > deadline) return false;
    std::this_thread::sleep_for(2ms);
  }
  return true;
}

}  // namespace troupe::test
