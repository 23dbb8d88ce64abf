// What a test may do to a node, and a program has no need of. Not from an actor, and not once it has stopped.
#pragma once

#include <string>
#include <vector>

#include <troupe/node/node.hpp>
#include <troupe/transport/event_loop.hpp>

namespace troupe {

class backstage {
 public:
  explicit backstage(node& of) : of_(*of.body_) {}

  /// Stops it as if its process was killed: nothing is finished or handed over, and nobody is told.
  void kill() const;
  /// Further seeds, which it asks at once.
  void join(std::vector<std::string> seeds) const;
  transport::event_loop& loop() const;
  /// Waits until that has run all that was posted to it.
  void await_loop() const;
  calling::call_port& port() const;

 private:
  node::body& of_;
};

}  // namespace troupe
