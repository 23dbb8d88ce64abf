// The router's table of known nodes. Each entry holds the node's membership status, the state of the
// connection to it, and the service replicas that it hosts.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <troupe/detail/method_set.hpp>
#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "balancing/replica_set.hpp"
#include "router/calls/call.hpp"

namespace troupe::router {

enum class node_status : std::uint8_t { serving, draining, gone };

/// A node (possibly the local one) as reported by cluster membership.
struct node_view {
  identity self;
  std::string name;
  std::string address;  // for diagnostics only
  std::string zone;
  node_status status = node_status::serving;
  bool suspected = false;  // the node may have failed; the load balancer avoids it but never excludes it
  struct service {
    std::string name;
    std::uint32_t weight = 100;
    method_set methods;
    bool is_ready = true;  // if false, the replica is avoided like one on a draining node
    std::uint64_t schema_digest = 0;
  };
  std::vector<service> services;
  std::string version{};  // the version label; may be empty
};

enum class link_state : std::uint8_t {
  idle,     // no connection has been requested
  dialing,  // a connection is being established
  up,
  broken,  // waiting to reconnect at `redial_at`
};

/// What the current connection to a node has shown of its liveness. See roll_call.hpp.
struct node_contact {
  time_point last_answered{};
  time_point pinged_at = never, answer_due = never;  // for the oldest unanswered ping
  std::optional<duration> round_trip{};
  bool is_asked = false, is_silent = false;
};

struct node_state {
  identity self;
  std::string name;
  std::string address;
  node_status status = node_status::serving;
  link_state link = link_state::idle;
  bool congested = false;
  bool unresponsive = false;
  bool is_local = false;  // the router's own node
  bool suspected = false;
  node_contact contact;
  time_point up_since{};
  time_point redial_at = never;
  std::uint32_t failed_dials = 0;  // consecutive failures; determines the reconnect backoff
  std::string last_error;          // why the connection last failed
  time_point needed_until{};       // stay connected until then, because a call needed this particular node

  struct replica {
    service_ref service = 0;
    balancing::replica_index index = 0;
    // Whether the replica is in the subset of the service's replicas that this router connects to.
    bool is_in_subset = true;
    bool is_ready = true;
  };
  std::vector<replica> replicas;  // at most one per service

  /// Returns null if the node does not host the service.
  replica* find(service_ref service) {
    const auto found = std::ranges::find(replicas, service, &replica::service);
    return found != replicas.end() ? &*found : nullptr;
  }
  const replica* find(service_ref service) const { return const_cast<node_state*>(this)->find(service); }
  bool serves(service_ref service) const {
    const auto* const hosted = find(service);
    return status == node_status::serving && hosted != nullptr && hosted->is_ready;
  }

  bool accepts_calls() const { return link == link_state::up && !congested; }
  bool seems_lost() const { return contact.is_silent || unresponsive || status == node_status::gone; }
  /// Returns true if the node is being dialed and no connection to it has failed yet. A call that prefers
  /// this node then waits briefly for it.
  bool is_on_first_dial() const { return link == link_state::dialing && last_error.empty(); }
};

class node_table {
 public:
  /// Returns null if the node is unknown.
  node_state* find(node_id id) {
    const auto found = nodes_.find(id);
    return found == nodes_.end() ? nullptr : &found->second;
  }
  const node_state* find(node_id id) const { return const_cast<node_table*>(this)->find(id); }
  node_state& add(node_id id) { return nodes_[id]; }
  void erase(node_id id) { nodes_.erase(id); }

  auto begin() { return nodes_.begin(); }
  auto end() { return nodes_.end(); }
  auto begin() const { return nodes_.begin(); }
  auto end() const { return nodes_.end(); }

 private:
  /// Insertions and erasures do not invalidate references to other nodes.
  std::unordered_map<node_id, node_state> nodes_;
};

/// Returns whether two zones are the same, in the same region, or remote. The part of a name before the slash
/// is the region, so "eu/a" and "eu/b" are in the same region. An empty name matches every zone.
inline balancing::distance distance_between(std::string_view zone_a, std::string_view zone_b) {
  if (zone_a.empty() || zone_b.empty() || zone_a == zone_b) return balancing::distance::same_zone;
  const auto region = [](std::string_view zone) { return zone.substr(0, zone.find('/')); };
  return region(zone_a) == region(zone_b) ? balancing::distance::same_region : balancing::distance::remote;
}

}  // namespace troupe::router
