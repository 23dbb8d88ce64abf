#include "python/fork_guard.hpp"

#include <mutex>
#include <set>
#include <shared_mutex>

#include <pthread.h>

#include <troupe/result.hpp>

namespace troupe::python {

namespace {

struct fork_registry {
  std::shared_mutex fork_mutex;  // a fork holds it exclusively
  std::mutex participants_mutex;
  std::set<fork_participant*> participants;
};

// Fork handlers take no argument, so this is global. A child abandons the parent's, whose mutex is locked.
fork_registry* process_registry = nullptr;

void before_fork() {
  process_registry->fork_mutex.lock();
  for (auto* const participant : process_registry->participants) participant->pause();
}

void after_fork_in_parent() {
  for (auto* const participant : process_registry->participants) participant->resume();
  process_registry->fork_mutex.unlock();
}

void create_registry() { process_registry = new fork_registry; }

fork_registry& registry() {
  static const int registration_error =
      (create_registry(), ::pthread_atfork(before_fork, after_fork_in_parent, create_registry));
  TROUPE_INVARIANT(registration_error == 0);  // fails only if out of memory
  return *process_registry;
}

}  // namespace

void start_between_forks(fork_participant& participant, const std::function<void()>& start) {
  const std::shared_lock no_fork(registry().fork_mutex);
  start();
  const std::lock_guard lock(registry().participants_mutex);
  registry().participants.insert(&participant);
}

void stop_between_forks(fork_participant& participant, const std::function<void()>& stop) {
  const std::shared_lock no_fork(registry().fork_mutex);
  stop();
  const std::lock_guard lock(registry().participants_mutex);
  registry().participants.erase(&participant);
}

}  // namespace troupe::python
