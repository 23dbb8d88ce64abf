// A mutex that spins briefly before it sleeps, for critical sections of a few dozen instructions. Putting a
// thread to sleep and waking it up takes about a hundred times longer than such a critical section.
#pragma once

#include <pthread.h>

namespace troupe::runtime {

/// Meets the BasicLockable requirements.
class adaptive_mutex {
 public:
  adaptive_mutex() = default;
  adaptive_mutex(const adaptive_mutex&) = delete;
  adaptive_mutex& operator=(const adaptive_mutex&) = delete;

  void lock() { (void)pthread_mutex_lock(&mutex_); }
  void unlock() { (void)pthread_mutex_unlock(&mutex_); }

 private:
  pthread_mutex_t mutex_ = PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP;
};

}  // namespace troupe::runtime
