#include "base/os/fork_detector.hpp"

#include <atomic>

#include <pthread.h>

#include <troupe/result.hpp>

namespace troupe::os {

unsigned process_mark::fork_depth() {
  static std::atomic<unsigned> depth{0};
  static const int registration_error = ::pthread_atfork(nullptr, nullptr, [] { ++depth; });
  TROUPE_INVARIANT(registration_error == 0);  // fails only if out of memory
  return depth.load(std::memory_order_relaxed);
}

}  // namespace troupe::os
