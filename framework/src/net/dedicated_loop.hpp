// An additional event loop with a thread of its own, for work that must continue while the node's loop is
// busy or blocked.
#pragma once

#include <thread>

#include <caf/actor_system.hpp>

#include "net/event_loop.hpp"
#include "net/loop_backend.hpp"

namespace troupe::net {

class dedicated_loop {
 public:
  /// Starts the thread. `name` identifies it in error messages, and must be a literal. Throws
  /// `std::runtime_error` if no thread is available.
  dedicated_loop(caf::actor_system& system, const char* name);
  ~dedicated_loop() { join(); }

  /// Remains valid after `join`, but then runs nothing.
  event_loop& loop() { return loop_; }
  /// Ends the thread. Later calls do nothing. REQUIRES: the loop watches no file descriptor.
  void join();

 private:
  loop_backend backend_;
  event_loop loop_{backend_};
  loop_backend::supervisor_ptr keep_running_ = backend_.make_supervisor();
  std::thread thread_;
};

}  // namespace troupe::net
