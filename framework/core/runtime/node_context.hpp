// The state and configuration that all actors of a node share. The node owns it, and it outlives the actors.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include <troupe/detail/logger.hpp>
#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/principal.hpp>

#include "base/metric.hpp"
#include "net/connection_limits.hpp"
#include "net/connector.hpp"
#include "net/keepalive.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/budget.hpp"
#include "wire/hello.hpp"

namespace troupe::runtime {

/// The node id and epoch (start time) of this process. Each restart must have a higher epoch, so the epoch is
/// raised if a previous run of this node turns out to have used a later one because its clock was ahead.
/// Thread-safe.
class local_identity {
 public:
  local_identity(const identity& initial) : node_(initial.node), epoch_(initial.epoch.value) {}
  local_identity(const local_identity& other) : local_identity(identity(other)) {}
  local_identity& operator=(const local_identity&) = delete;

  operator identity() const { return {node_, epoch()}; }
  node_id node() const { return node_; }
  troupe::epoch epoch() const { return {epoch_.load(std::memory_order_relaxed)}; }
  void set_epoch(troupe::epoch new_epoch) { epoch_.store(new_epoch.value, std::memory_order_relaxed); }

 private:
  node_id node_;
  std::atomic<std::uint64_t> epoch_;
};

struct node_context {
  runtime::actor_runtime& engine;
  std::shared_ptr<spdlog::logger> log;
  std::string cluster;
  std::string name;
  std::string zone;
  local_identity self;
  endpoint address;  // the address that other nodes dial
  net::connection_limits connection_limits;
  /// Creates the transport of each connection. It runs on the connection's event loop.
  net::connector::transport_factory make_transport = net::connector::make_tcp_transport;
  net::keepalive_timing keepalive;
  bool is_encrypted = false;                       // peers must present a cluster key or a certificate
  std::optional<principal> certificate_principal;  // set if this node has a certificate
  double trace_sample_ratio = 0;                   // the option `tracing.sample_ratio`
  /// The memory budget, in bytes, from which all layers of the node reserve; see `max_memory_bytes`.
  budget_ptr memory;

  net::connector connector_for(net::event_loop& loop) const {
    return {loop, connection_limits, make_transport};
  }
  /// Returns a random seed that differs between processes, and between the event loops of a node.
  std::uint64_t seed_for(const net::event_loop& loop) const {
    return mix(self.node().value ^ self.epoch().value ^ (std::uint64_t{loop.index()} << 56));
  }
  /// Returns the message with which this node starts a handshake.
  wire::hello make_hello() const {
    return {.cluster = cluster,
            .from = self,
            .name = name,
            .max_message_size = connection_limits.frames.max_message_size};
  }
};

using counters = metric_list;

}  // namespace troupe::runtime
