// A mutex for what is held for a few dozen instructions: whoever finds it taken looks again for a moment, and
// only then sleeps.
//
// Falling asleep and being woken takes a hundred times as long as such a wait.
#pragma once

#include <pthread.h>

namespace troupe::runtime {

/// As std::mutex, for std::lock_guard and its kind.
class adaptive_mutex {
 public:
  adaptive_mutex() = default;
  adaptive_mutex(const adaptive_mutex&) = delete;
  adaptive_mutex& operator=(const adaptive_mutex&) = delete;

  void lock() { (void)pthread_mutex_lock(&mutex_); }
  bool try_lock() { return pthread_mutex_trylock(&mutex_) == 0; }
  void unlock() { (void)pthread_mutex_unlock(&mutex_); }

 private:
  pthread_mutex_t mutex_ = PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP;
};

}  // namespace troupe::runtime
