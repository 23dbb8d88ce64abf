// The interface through which a node shuts down the optional components that run in it.
#pragma once

#include <troupe/time.hpp>

namespace troupe {

/// A part of a node that an optional library provides, such as the gateway or the host of virtual actors. The
/// node owns its extensions, and calls each function on all of them: `stop` in reverse order, and the others
/// in the order in which they were added. The functions may block. An abrupt shutdown calls only `stop`.
class node_extension {
 public:
  virtual ~node_extension() = default;

  /// Moves work to other nodes, within `timeout`. The node has announced that it is draining, but its
  /// services still accept requests.
  virtual void drain(duration /*timeout*/) {}
  /// Called when the services have finished their work, just before the node leaves the cluster.
  virtual void before_leaving() {}
  /// Releases ports and threads, and waits at most `timeout` for remaining work. The node's actors are still
  /// running.
  virtual void stop(duration /*timeout*/) {}
};

}  // namespace troupe
