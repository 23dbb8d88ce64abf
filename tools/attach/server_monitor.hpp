// Watches the gRPC server: connects to it, loads its schema after each reconnection, checks its health once
// per second, and polls its ORCA service.
//
// A health check may wait behind other calls for a worker thread, so a late response proves nothing. The
// server counts as unresponsive only if it also fails to complete the handshake of a new connection, and
// sends no other message.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include <troupe/context.hpp>

#include "core/server_status.hpp"
#include "grpc_client.hpp"
#include "server_process.hpp"
#include "service_host.hpp"

namespace troupe::attach {

class server_monitor {
 public:
  /// `process` is null unless this program has started the server. The arguments must outlive the task of
  /// `run`.
  server_monitor(const node& own_node, const options& config, upstream_channel& channel,
                 shared_status& status, server_process* process)
      : node_(node_access(own_node).managed()),
        config_(config),
        channel_(channel),
        status_(status),
        process_(process),
        host_(own_node, config, channel, status) {}

  /// Runs until the node stops. Asks the node to shut down if the server's process exits, or if its first
  /// schema cannot be used.
  task<> run(context& ctx);
  /// Returns true once the node hosts the server's services. Thread-safe.
  bool has_attached() const { return has_attached_; }

 private:
  task<> report_outage();
  void set_outage(const std::string& reason);
  task<> follow_connection(context& ctx);

  /// Returns the names of the services that are now hosted.
  task<result<std::vector<std::string>>> load_schema(context& ctx);
  /// Returns the schemas with which some of the other replicas serve the `services`.
  task<std::vector<reflection::interface_view>> fetch_replica_schemas(context& ctx,
                                                                      std::vector<std::string> services);

  task<> follow_health(std::vector<std::string> services);
  task<> check_health(const std::vector<std::string>& services);
  task<health> ask_for_health(std::string service);
  task<> watch_for_silence();
  task<> report_silence();
  task<> poll_load();

  managed_node& node_;
  const options& config_;
  upstream_channel& channel_;
  shared_status& status_;
  server_process* const process_;
  service_host host_;
  std::atomic<bool> has_attached_{false};
  std::string logged_outage_;
};

}  // namespace troupe::attach
