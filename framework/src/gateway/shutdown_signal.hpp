// When the gateway ends. Calls under way are waited for; streams end then, as they might never.
#pragma once

#include <kj/async.h>

namespace troupe::gateway {

class shutdown_signal {
 public:
  explicit shutdown_signal(kj::Promise<void> signal)
      : comes_(signal.then([this] { has_come_ = true; }).fork()) {}
  shutdown_signal(const shutdown_signal&) = delete;
  shutdown_signal& operator=(const shutdown_signal&) = delete;

  bool has_come() const { return has_come_; }
  kj::Promise<void> wait() { return comes_.addBranch(); }

 private:
  bool has_come_ = false;
  kj::ForkedPromise<void> comes_;
};

}  // namespace troupe::gateway
