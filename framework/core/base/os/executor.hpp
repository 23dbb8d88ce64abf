// The interface of a thread, or a pool of threads, that runs jobs.
#pragma once

#include <functional>

namespace troupe::os {

class executor {
 public:
  /// Queues `job`, and never runs it before returning. Jobs start in the order in which one thread posted
  /// them. An exception that escapes from `job` aborts the process. Thread-safe.
  virtual void post(std::function<void()> job) = 0;

 protected:
  ~executor() = default;
};

}  // namespace troupe::os
