// The RPC server of a node, which consists of one `server_actor` for each event loop. The group sends each
// message to all of them, and merges their responses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/rpc/traffic_policy.hpp"
#include "server/server_actor.hpp"

namespace troupe::server {

/// Thread-safe. Callbacks run on any of the event loops. They are destroyed instead if the actors have
/// exited.
class server_group {
 public:
  struct collaborators {
    ingress::collaborators membership;  // The group sets `post_to_loop` itself.
    /// Receives the frames for callers in this process, on the event loop whose router sent the request.
    std::function<void(wire::frame)> send_local;
    /// A service with an instance on each loop is only as healthy as its worst instance, because a connection
    /// can reach only one of them.
    supervisor::health_listener on_health_changed;
  };

  server_group(const runtime::node_context& shared, const server::options& options,
               net::owned_fd listen_socket, collaborators callbacks);

  /// Starts the actors. They must then be stopped before this object is destroyed.
  void start();
  /// Starts accepting connections, from which on the `membership` callbacks are called.
  void start_accepting();
  const std::vector<std::shared_ptr<server_actor>>& actors() const { return actors_; }

  /// See `supervisor::host`.
  void host(const service_spec& spec, std::function<void(result<void>)> on_ready);
  /// Gives the hosted service `spec.name` the methods in `spec.authorizer` and `spec.formats`.
  void set_methods(const service_spec& spec, std::function<void()> on_applied = {});
  /// See `request_dispatcher::set_joining`.
  void set_joining(bool is_joining);
  /// See `supervisor::set_fault`.
  void set_fault(const std::string& service, admission::injected_fault fault,
                 std::function<void(result<void>)> on_applied);

  /// Passes the actors of the running instances of `service`. If all have crashed, waits for a restart. The
  /// list is empty if the service is not hosted, or has stopped.
  void find_instances(const std::string& service,
                      std::function<void(std::vector<runtime::actor_address>)> on_result);

  /// See the options of the same names in `service_config`.
  struct rate_limit {
    double per_second = 0;
    std::uint32_t burst = 0;

    friend bool operator==(const rate_limit&, const rate_limit&) = default;
  };
  /// Replaces the policies whose rate limits override the options of the hosted services, including services
  /// that are hosted later. A service whose limit does not change keeps its token buckets.
  void set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies);
  /// Returns the limit in the options of `service`, or nullopt if this node does not host the service.
  std::optional<rate_limit> configured_rate_limit(const std::string& service);

  /// Starts a graceful shutdown: rejects new requests and notifies every connected peer. Calls `on_drained`
  /// once nothing is in flight and all responses have been written, or after `timeout`. `on_drained` receives
  /// the number of unfinished requests and streams, plus the number of connections with unsent output.
  void drain(const std::string& reason, duration timeout, std::function<void(std::size_t)> on_drained);
  /// Ends the background work of all services and runs their stop hooks, by `until`. Each instance holds a
  /// copy of `pending` until it is done.
  void wind_down(time_point until, const std::shared_ptr<void>& pending);
  /// Closes all connections immediately, so that requests in flight get no response. Call it before `stop`.
  void close_connections();
  /// Stops the services and the actors. Blocks, so it must not be called from an actor.
  void stop();

  /// Returns the earliest time at which any of the loops is considered stuck.
  time_point stuck_at() const;
  /// Passes one report for each event loop. The first one lists all services.
  void inspect(std::function<void(std::vector<server_actor::report>)> on_result);
  /// Starts recording requests for trace export.
  void enable_request_log(const std::shared_ptr<runtime::batch_signal>& export_signal);
  /// Passes, for each event loop, up to `max_count` recorded requests whose sequence number is above that
  /// loop's entry of `since`, oldest first.
  void read_request_logs(const std::vector<std::uint64_t>& since, std::size_t max_count,
                         std::function<void(std::vector<std::vector<served_request>>)> on_result);

 private:
  template <class Message>
  void send_to_all(const Message& message);
  /// Returns the service's record for each loop. They are all the same unless it has `placement::per_loop`.
  std::vector<std::shared_ptr<hosted_service>> make_records(const service_spec& spec) const;
  /// REQUIRES: `rate_limit_mutex_` is held.
  rate_limit effective_rate_limit(const std::string& service) const;
  /// Returns false if a service with this name is hosted or starting.
  bool reserve_name(const std::string& service);
  /// Continues `host` once the first loop has tried to start the service.
  void finish_hosting(const std::vector<std::shared_ptr<hosted_service>>& records,
                      const std::function<void(result<void>)>& on_ready, const result<void>& started);
  void on_health_changed(std::size_t loop, const std::string& service, const service_health& health);
  /// REQUIRES: `health_mutex_` is held.
  void report_health(const std::string& service) const;
  /// Runs on the first loop. If that loop blocks, gossip stops and the cluster considers the node dead. If
  /// another one blocks, this function makes all services not ready, because any of them may depend on it.
  void check_other_loops(time_point now);

  runtime::actor_runtime& engine_;
  spdlog::logger& log_;
  node_usage usage_;
  connection_registry registry_;
  std::vector<std::shared_ptr<server_actor>> actors_;
  std::vector<runtime::actor_address> addresses_;  // those of `actors_`, once they have started

  // Guards the next two members. It is held while the actors are notified of a service or a limit, so that
  // they all receive the changes in order.
  std::mutex rate_limit_mutex_;
  std::shared_ptr<const rpc::traffic_policies> policies_ = std::make_shared<rpc::traffic_policies>();
  std::map<std::string, rate_limit> configured_limits_;  // has an entry for each hosted service

  std::mutex health_mutex_;  // Guards the members below.
  std::map<std::string, std::vector<service_health>> health_by_loop_;
  supervisor::health_listener health_listener_;
  std::string blocked_loop_;  // Describes the blocked event loop. Empty if all loops run.
  time_point last_check_{};
};

}  // namespace troupe::server
