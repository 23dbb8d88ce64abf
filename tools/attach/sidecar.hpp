// Ties the gRPC server, its monitor and its outbound port to the life of the node. In a shutdown, the
// watches end first, then the other requests, then the server, and last the outbound port.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "http/port/executor.hpp"
#include "node/admin/node_extension.hpp"
#include "server_monitor.hpp"

namespace troupe::attach {

/// The parts that must outlive the node.
struct sidecar_state {
  options config;
  std::optional<server_process> process;
  std::optional<upstream> server;
  std::optional<server_monitor> monitor;
};

class sidecar final : public node_extension {
 public:
  /// Opens the outbound port, prints the addresses, and starts the server if there is a command. Throws if
  /// that fails.
  sidecar(const node& own_node, sidecar_state& state);

  void collect_metrics(metric_set& metrics) const override;
  void drain(duration timeout) override;
  void before_leaving() override;
  void stop(duration timeout) override;

 private:
  bool is_outbound_port_needed() const;
  void disconnect();

  managed_node& node_;
  net::event_loop& loop_;
  sidecar_state& state_;
  std::unique_ptr<node_extension> outbound_port_;
  std::optional<http::executor> executor_;
  time_point stop_deadline_ = never;
};

}  // namespace troupe::attach
