// Simulates a process that has reached its thread limit. Setting RLIMIT_NPROC would not work, because tests
// may run as root, which is exempt from that limit.
#pragma once

#include <cstddef>

#include <doctest/doctest.h>
#include <pthread.h>

namespace troupe::test {

/// Makes thread creation fail while this object exists, by setting a default stack size larger than the
/// address space.
class no_new_threads {
 public:
  no_new_threads() {
    REQUIRE(::pthread_getattr_default_np(&original_) == 0);
    pthread_attr_t impossible;
    ::pthread_attr_init(&impossible);
    ::pthread_attr_setstacksize(&impossible, std::size_t{1} << 60);
    REQUIRE(::pthread_setattr_default_np(&impossible) == 0);
    ::pthread_attr_destroy(&impossible);
  }
  no_new_threads(const no_new_threads&) = delete;
  no_new_threads& operator=(const no_new_threads&) = delete;
  ~no_new_threads() {
    ::pthread_setattr_default_np(&original_);
    ::pthread_attr_destroy(&original_);
  }

 private:
  pthread_attr_t original_{};
};

}  // namespace troupe::test
