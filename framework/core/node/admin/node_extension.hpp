// The interface through which a node inspects and shuts down the optional components that run in it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <troupe/time.hpp>

#include "base/metric.hpp"

namespace troupe {

/// A store's own error message could quote an actor's key or state, so only operators may see it.
enum class store_error : bool { hidden, shown };

/// A part of a node that an optional library provides, such as the gateway or the host of virtual actors. The
/// node owns its extensions, and calls each function on all of them: `stop` in reverse order, and the others
/// in the order in which they were added.
class node_extension {
 public:
  virtual ~node_extension() = default;

  // These two functions must be thread-safe, and must not block.

  /// Adds to the node's built-in metrics.
  virtual void collect_metrics(metric_set&) const {}
  /// Returns nothing unless this extension hosts `service` as virtual actors. Otherwise returns the reason
  /// that it cannot serve its shards, which is empty if it can.
  virtual std::optional<std::string> store_problem_of(std::string_view /*service*/, store_error) const {
    return std::nullopt;
  }

  // The steps of the shutdown, which may block. An abrupt shutdown calls only `stop`.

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
