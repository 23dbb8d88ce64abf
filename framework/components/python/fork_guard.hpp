// Makes a fork safe while nodes run. The child has only the thread that forked, so it could never take a lock
// that another thread held at that moment, such as one of OpenSSL. A fork therefore waits until no node is
// starting or stopping, and until each event loop is between two tasks.
//
// The handlers are native, so no Python code runs while the loops are paused. Nothing here needs the GIL.
#pragma once

#include <functional>

namespace troupe::python {

class fork_participant {
 public:
  /// Called on the thread that forks, before the fork.
  virtual void pause() = 0;
  /// Called in the parent, after the fork.
  virtual void resume() = 0;

 protected:
  ~fork_participant() = default;
};

/// Runs `start` while no fork happens. Unless that throws, `participant` takes part in the later forks.
void start_between_forks(fork_participant& participant, const std::function<void()>& start);
/// Runs `stop` while no fork happens, and removes `participant`.
void stop_between_forks(fork_participant& participant, const std::function<void()>& stop);

}  // namespace troupe::python
