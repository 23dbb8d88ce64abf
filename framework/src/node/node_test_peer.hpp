// What a test may do to a node, and a program has no need of. Not from an actor, and not once it has stopped.
#pragma once

#include <string>
#include <vector>

#include <troupe/node/node.hpp>

#include "net/event_loop.hpp"

namespace troupe {

class node_test_peer {
 public:
  explicit node_test_peer(node& of) : of_(*of.impl_) {}

  /// Stops it as if its process was killed: nothing is finished or handed over, and nobody is told.
  void kill() const;
  /// Further seeds, which it asks at once.
  void join(std::vector<std::string> seeds) const;
  net::event_loop& loop() const;
  /// Waits until that has run all that was posted to it.
  void await_loop() const;
  router::channel& port() const;

 private:
  node_impl& of_;
};

}  // namespace troupe
