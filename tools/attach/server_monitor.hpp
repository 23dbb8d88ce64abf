// Watches the gRPC server: connects to it, loads its schema after each reconnection, checks its health once
// per second, and polls its ORCA service. It runs on the node's first event loop.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "server_process.hpp"
#include "service_host.hpp"

namespace troupe::attach {

class server_monitor {
 public:
  /// `process` is null unless this program has started the server. The arguments must outlive the node.
  server_monitor(const node& own_node, const options& config, upstream& server, server_process* process)
      : node_(node_access(own_node).managed()),
        config_(config),
        server_(server),
        process_(process),
        host_(own_node, config, server) {}

  /// Runs until the node stops. Asks the node to shut down if the server's process exits, or if its first
  /// schema cannot be used.
  task<> run();
  /// Returns true once the node hosts the server's services. Thread-safe.
  bool has_attached() const { return has_attached_; }
  /// Returns true if the server accepts connections, as far as is known. Thread-safe.
  bool is_listening() const { return is_listening_; }

 private:
  task<> tick();
  task<> follow_server();
  task<> wait_until_disconnected();
  task<> wait_until_gone();

  task<> update_schema();
  /// Returns the names of the services that are now hosted.
  task<result<std::vector<std::string>>> load_schema();
  /// Returns the schemas with which some of the other replicas serve the `services`.
  task<std::vector<reflection::interface_view>> fetch_replica_schemas(std::vector<std::string> services);

  task<> check_health();
  task<> poll_load();

  managed_node& node_;
  const options& config_;
  upstream& server_;
  server_process* const process_;
  service_host host_;
  std::vector<std::string> services_;
  std::uint64_t schema_generation_ = 0;  // the `upstream::generation` whose schema was loaded last
  std::atomic<bool> has_attached_{false}, is_listening_{false};
};

}  // namespace troupe::attach
