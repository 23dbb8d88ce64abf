// Lets the thread that starts or stops a port wait for its event loops.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <stdexcept>
#include <vector>

#include <troupe/result.hpp>

#include "net/event_loop.hpp"
#include "runtime/clock.hpp"

namespace troupe::http {

/// Runs `work` on `loop`, and blocks until it has returned. Rethrows a `std::runtime_error` that it throws.
inline void run_and_wait(net::event_loop& loop, const std::function<void()>& work) {
  const auto finished = std::make_shared<std::promise<result<void>>>();
  auto outcome = finished->get_future();
  loop.post([&work, finished] {
    try {
      work();
      finished->set_value({});
    } catch (const std::runtime_error& failure) {
      finished->set_value({code::unavailable, failure.what()});
    }
  });
  if (const auto status = outcome.get(); !status) throw std::runtime_error(status.error().message);
}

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

}  // namespace troupe::http
