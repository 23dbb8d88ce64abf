// What all actors of one node share. The node owns it and outlives them.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/principal.hpp>
#include <troupe/detail/runtime/logger.hpp>
#include <troupe/net/connection_limits.hpp>
#include <troupe/net/keep_alive.hpp>

#include "base/event_counts.hpp"
#include "net/connector.hpp"
#include "runtime/actor_runtime.hpp"
#include "wire/hello.hpp"

namespace troupe::runtime {

/// Who this process is. Its epoch rises when it turns out that the node has lived before by a clock that was
/// ahead. From any thread.
class own_identity {
 public:
  own_identity(const identity& first) : node_(first.node), epoch_(first.epoch.value) {}
  own_identity(const own_identity& other) : own_identity(identity(other)) {}
  own_identity& operator=(const own_identity&) = delete;

  operator identity() const { return {node_, epoch()}; }
  node_id node() const { return node_; }
  troupe::epoch epoch() const { return {epoch_.load(std::memory_order_relaxed)}; }
  void renew(troupe::epoch later) { epoch_.store(later.value, std::memory_order_relaxed); }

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
  own_identity self;
  endpoint address;  // what others dial
  net::connection_limits links;
  net::connector connector;  // of all its links
  net::keepalive_options keep_alive;
  wire::feature_set features = wire::feature_set::all();  // that this node speaks
  bool is_private = false;             // its links are for those who show a key of the cluster
  std::optional<principal> certified;  // the principal in its certificate, if it has one

  /// How it introduces itself on a link.
  wire::hello introduction() const {
    return {.cluster = cluster, .from = self, .name = name, .features = features};
  }
};

using counters = troupe::event_counts;

}  // namespace troupe::runtime
