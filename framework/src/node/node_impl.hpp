// What a node is made of: one engine, and the actors that run on it.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <troupe/node/node.hpp>

#include "admin/managed_node.hpp"
#include "gateway/interface/gateway_handle.hpp"
#include "membership/gossip_actor.hpp"
#include "net/tls.hpp"
#include "node/certificate_watch.hpp"
#include "node/node_authorization.hpp"
#include "node/virtual_actor_registry.hpp"
#include "router/router_actor.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/node_context.hpp"
#include "server/server_actor.hpp"
#include "telemetry/logging/call_log_buffer.hpp"

namespace troupe {

class node_impl final : public managed_node {
 public:
  explicit node_impl(node_options wanted);
  ~node_impl();

  /// `wanted` by the program; what the options say of the service goes before it.
  result<void> host(const interface_descriptor& interface, const service_config& wanted,
                    std::function<std::unique_ptr<service>()> make);
  void ready();
  enum class ends : bool { gracefully, abruptly };
  std::size_t stop(ends how = ends::gracefully);
  bool stopped() const override { return stopped_; }
  void ask_to_stop(const std::string& why) override;

  server::server_actor& server() override { return runtime::object_of<server::server_actor>(server_); }
  router::router_actor& router() override { return runtime::object_of<router::router_actor>(router_); }
  membership::gossip_actor& gossip() override {
    return runtime::object_of<membership::gossip_actor>(gossip_);
  }

  const interface_descriptor* interface_of(std::string_view service) const override;
  std::shared_ptr<virtual_actors::activation_manager_handle> find_virtual_actors(
      std::string_view service) const override {
    return actors.find(service);
  }
  access_explanation explain_access(std::string_view principal, const std::string& service,
                                    const method_descriptor& method) const override {
    return authorization_->explain(principal, service, method);
  }
  time_point started() const override { return started_; }
  /// Where its gateway answers that; null: nowhere.
  const endpoint* gateway_address(gateway::route_set what) const {
    return gateway_ ? gateway_->address_of(what) : nullptr;
  }
  void count(event_counts& into) const override;

  virtual_actor_registry actors;
  std::vector<std::string> arguments;
  mutable std::atomic<bool> arguments_read{false};  // somebody looks at them
  std::atomic<bool> barred{false};                  // it should stop since it may not be a member

  std::mutex mutex;                                    // guards what follows
  std::function<void(const std::string&)> stop_asked;  // told once
  std::string stop_reason;

 private:
  /// Gives the number of requests that are still under way.
  std::size_t take_leave();
  void end_all();
  void spawn_actors(net::listening_sockets sockets, security::keyring keys);
  void install_interceptors();
  os::thread_pool::options blocking_pool_options();
  void open_gateway(std::vector<gateway::listening_port> at);
  std::vector<membership::service_entry> offered() const;
  result<void> has_room_for(membership::service_entry another) const;
  void publish();

  std::unique_ptr<net::tls> tls_;                   // of all links
  std::unique_ptr<certificate_watch> certificate_;  // null without one
  std::unique_ptr<runtime::actor_runtime> engine_;
  std::unique_ptr<gateway::gateway_handle> gateway_;
  std::shared_ptr<spdlog::logger> handlers_log_;  // the node's, which remembers the lines
  std::unique_ptr<node_authorization> authorization_;
  caf::actor server_;
  caf::actor router_;
  caf::actor gossip_;
  time_point started_{};
  std::once_flag stopping_;
  std::atomic<bool> stopped_{false};  // or about to
  mutable std::mutex services_mutex_;
  std::map<std::string, std::pair<const interface_descriptor*, std::uint32_t>, std::less<>>
      services_;  // and weight
};

}  // namespace troupe
