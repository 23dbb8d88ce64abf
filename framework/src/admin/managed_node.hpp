// The interface through which the admin service, the metrics and the gateway inspect and control their node.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/config/options.hpp>

#include "membership/gossip_actor.hpp"
#include "router/router_actor.hpp"
#include "runtime/node_context.hpp"
#include "server/server_actor.hpp"
#include "telemetry/logging/call_log_buffer.hpp"
#include "virtual_actors/host.hpp"

namespace troupe {

struct access_explanation {
  bool allowed = false;
  std::string reason;
};

/// Thread-safe unless noted otherwise.
class managed_node {
 public:
  // The public functions of these three post to their actor.
  virtual server::server_actor& server() = 0;
  virtual router::router_actor& router() = 0;
  virtual membership::gossip_actor& gossip() = 0;

  /// Null if the node does not host `service`.
  virtual const interface_descriptor* interface_of(std::string_view service) const = 0;
  /// Null if the node does not host `service` as virtual actors.
  virtual std::shared_ptr<virtual_actors::activation_manager_handle> find_virtual_actors(
      std::string_view service) const = 0;
  /// Whether the authorization rules allow `principal` to call a method, and why.
  virtual access_explanation explain_access(std::string_view principal, const std::string& service,
                                            const method_descriptor& method) const = 0;
  /// Appends the counters that belong to no actor. Event loop only.
  virtual void count(event_counts& into) const = 0;

  virtual time_point started() const = 0;
  virtual bool stopped() const = 0;
  virtual void ask_to_stop(const std::string& why) = 0;

  node_options options;
  /// The identity, log and runtime that all actors of the node share.
  std::unique_ptr<runtime::node_context> shared;
  /// The channel through which stubs submit calls to the router. It is not a network port.
  std::shared_ptr<router::channel_impl> port;
  /// The recent log lines of this node's handlers.
  const std::shared_ptr<call_log_buffer> lines_of_calls = std::make_shared<call_log_buffer>();

 protected:
  explicit managed_node(node_options config) : options(std::move(config)) {}
  ~managed_node() = default;
};

}  // namespace troupe
