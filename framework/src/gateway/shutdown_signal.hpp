// Signals that the gateway has started a graceful shutdown. Unary calls in flight may finish, but response
// streams end at this signal, because they could otherwise run forever.
#pragma once

#include <kj/async.h>

namespace troupe::gateway {

class shutdown_signal {
 public:
  explicit shutdown_signal(kj::Promise<void> trigger)
      : triggered_(trigger.then([this] { is_triggered_ = true; }).fork()) {}
  shutdown_signal(const shutdown_signal&) = delete;
  shutdown_signal& operator=(const shutdown_signal&) = delete;

  bool is_triggered() const { return is_triggered_; }
  kj::Promise<void> wait() { return triggered_.addBranch(); }

 private:
  bool is_triggered_ = false;
  kj::ForkedPromise<void> triggered_;
};

}  // namespace troupe::gateway
