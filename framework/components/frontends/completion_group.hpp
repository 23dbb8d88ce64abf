// Lets the thread that stops the gateway wait for its event loops.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <vector>

#include "actors/clock.hpp"

namespace troupe::gateway {

/// Waits for several operations that each report their end to a callback. Not thread-safe.
class completion_group {
 public:
  /// Returns the callback for one more operation. It may be called on any thread, even after `wait_until`.
  std::function<void()> add() {
    const auto finished = std::make_shared<std::promise<void>>();
    pending_.push_back(finished->get_future());
    return [finished] { finished->set_value(); };
  }
  void wait_until(time_point deadline) {
    for (const auto& operation : pending_) (void)operation.wait_for(deadline - runtime::now());
  }

 private:
  std::vector<std::future<void>> pending_;
};

}  // namespace troupe::gateway
