// The private implementation of `node`. It owns the actor runtime and the three components that make up a
// node: the server (incoming calls), the router (outgoing calls) and the gossip actor (membership). It
// connects them at startup and stops them in order at shutdown.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <troupe/node.hpp>

#include "membership/gossip_actor.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/admin/managed_node.hpp"
#include "node/admin/policy_manager.hpp"
#include "node/certificate_watch.hpp"
#include "node/local_replicas.hpp"
#include "node/node_authorization.hpp"
#include "node/task_runner.hpp"
#include "node/tls_contexts.hpp"
#include "router/router_group.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/node_context.hpp"
#include "server/server_group.hpp"

namespace troupe {

class node_impl final : public managed_node {
 public:
  explicit node_impl(node_options config);
  ~node_impl();

  /// Starts a service and advertises it to the cluster. Per-service options override `base_config`. Blocks
  /// until the service has been constructed.
  result<void> host(const interface_descriptor& interface, const service_config& base_config,
                    std::function<std::unique_ptr<service>(std::size_t instance)> factory,
                    detail::overridden_hooks hooks = {}, server::instance_chooser choose_instance = {});
  local_replicas& hosted() const { return *hosted_; }
  /// Takes ownership of `extension`, and includes it in the shutdown.
  /// REQUIRES: the node is being constructed, or the caller holds `hosting_mutex` and the node has not
  /// stopped.
  template <class Extension>
  Extension& add_extension(std::unique_ptr<Extension> extension) {
    const std::lock_guard lock(extensions_mutex_);
    return static_cast<Extension&>(*extensions_.emplace_back(std::move(extension)));
  }
  void mark_ready();
  /// Blocks until the gossip actor has responded.
  membership::gossip_actor::report inspect_membership();
  /// Logs each service that has options but that no member provides, because it may be misspelled.
  void warn_about_unknown_services();
  /// Returns true if this thread is running an actor, so that blocking on another actor could deadlock.
  bool is_on_actor_thread() const;
  /// Like `blocking_call_error`, for hosting, which also waits for the worker pool.
  std::optional<error> hosting_error() const;
  /// Returns an error if this thread cannot make a blocking call to the node's actors now.
  std::optional<error> blocking_call_error() const;
  /// Makes a virtual actor service not ready for `reason`, or ready if `reason` is empty. Thread-safe.
  void set_store_problem(const std::string& service, const std::string& reason, bool is_refused);
  /// Records that a virtual actor service has passed the checks of its store. Thread-safe.
  void confirm_store(const std::string& service);
  /// Implements `node::system`.
  caf::actor_system& share_system();
  /// An abrupt stop is like a killed process: it drains nothing, and does not notify the cluster.
  enum class stop_mode : bool { graceful, abrupt };
  /// Stops the node and blocks until it has stopped. Returns the number of requests that were still in flight
  /// when the drain timed out. Only the first call has an effect.
  std::size_t stop(stop_mode mode = stop_mode::graceful);
  bool stopped() const override { return stopped_; }
  void request_shutdown(const std::string& reason) override;

  server::server_group& server() override { return *server_; }
  router::router_group& router() override { return *router_; }
  membership::gossip_actor& gossip() override { return *gossip_; }
  policy_manager& policies() const override { return *policies_; }

  const interface_descriptor* interface_of(std::string_view service) const override {
    return hosted_->interface_of(service);
  }
  std::vector<node_extension*> extensions() const override;
  access_explanation explain_access(std::string_view principal, const end_user* user,
                                    const std::string& service,
                                    const method_descriptor& method) const override {
    return hosted_->explain_access(principal, user, service, method);
  }
  void run_task(std::string name, std::function<task<>(context&)> work, time_point deadline) override {
    task_runner_->run(std::move(name), std::move(work), deadline);
  }
  time_point started() const override { return started_; }

  std::optional<endpoint> gateway_address, metrics_address;  // constant once the node has started
  std::vector<std::string> arguments;
  mutable std::atomic<bool> arguments_read{false};  // the program has called `node::arguments`
  std::atomic<bool> membership_denied{false};       // the cluster rejected this node, so it must stop

  std::mutex mutex;                                         // guards the next two members
  std::function<void(const std::string&)> on_stop_request;  // called for the first shutdown request only
  std::string stop_reason;
  std::mutex hosting_mutex;  // while a thread holds it, the shutdown does not begin
  std::mutex running_mutex;  // likewise, but its holder must not wait for any other thread

 private:
  /// Drains the extensions and the requests, and leaves the cluster. Returns the number of requests that
  /// were still in flight when the drain timed out.
  std::size_t drain_and_leave();
  /// Ends the services' background work and runs their `on_stop` hooks. Blocks until about `deadline` at
  /// most.
  void wind_down_services(time_point deadline);
  /// Stops the extensions in the reverse order of their start.
  void stop_extensions(time_point deadline);
  void stop_actors();
  void create_gossip(net::owned_fd socket, security::keyring keys);
  void on_members_changed(const std::vector<membership::member>& members);
  void create_server(net::owned_fd socket);
  /// Starts the routers, the servers and the gossip actor, in an order in which none gets a message too
  /// early.
  void start_actors();
  void start_client_interceptors();
  /// Stops the node and throws `start_error` on failure.
  void host_admin_service();
  /// Returns the interceptors of a hosted service, outermost first.
  result<std::vector<std::shared_ptr<server_interceptor>>> interceptors_of(
      const std::string& service, const service_config& config) const;
  struct http_sockets {
    std::optional<net::listening_socket> calls, metrics;
  };
  /// Throws `start_error` if a port is not available, or if the options need a component that is not linked.
  static http_sockets listen_for_http(const gateway_options& config);
  /// Starts the monitoring and the gateway if the options need them. Stops the node and throws `start_error`
  /// on failure.
  void start_http(http_sockets sockets);

  std::unique_ptr<policy_manager> policies_;
  std::unique_ptr<tls_contexts> tls_;
  std::unique_ptr<certificate_watch> certificate_watch_;  // null if the node has no certificate
  std::unique_ptr<runtime::actor_runtime> runtime_;
  mutable std::mutex extensions_mutex_;
  std::vector<std::unique_ptr<node_extension>> extensions_;  // does not change once `stopped_` is set
  std::shared_ptr<spdlog::logger> handler_log_;  // writes to the node's log and to the per-call log buffer
  std::unique_ptr<node_authorization> authorization_;
  std::unique_ptr<local_replicas> hosted_;
  std::unique_ptr<server::server_group> server_;
  std::unique_ptr<router::router_group> router_;
  std::shared_ptr<membership::gossip_actor> gossip_;
  std::shared_ptr<task_runner> task_runner_;
  std::vector<std::shared_ptr<task_runner>> interceptor_runners_;  // one for each loop, or none
  time_point started_{};
  std::once_flag stop_once_;
  std::atomic<bool> stopped_{false};    // set when shutdown begins
  std::atomic<bool> has_hooks_{false};  // a hosted service overrides `on_start` or `on_stop`
};

}  // namespace troupe
