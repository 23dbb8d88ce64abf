// The functions through which a gateway queries the node that hosts it.
//
// The asynchronous functions report their result by calling `on_done` once, on any thread. If the node stops
// first, `on_done` is destroyed without being called.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "membership/gossip_actor.hpp"
#include "net/security/validity_period.hpp"

namespace troupe::gateway {

using interface_ptr = std::shared_ptr<const reflection::interface_view>;
struct found_interface {
  interface_ptr schema;
  node_id replica;  // the node that described it
};
using interface_result = result<found_interface>;
/// Looks up the schema of a service. Errors: `not_found`; `unavailable`; `permission_denied` for the admin
/// service.
using interface_finder =
    std::function<void(const std::string& service, std::function<void(interface_result)> on_done)>;
/// Reports the sorted names of the services that have a live replica.
using service_lister = std::function<void(std::function<void(std::vector<std::string>)> on_done)>;
/// Reports success if the node is ready, or else the reason why it is not.
using readiness_check = std::function<void(std::function<void(result<void>)> on_done)>;
struct named_node {
  std::string name;
  node_id id;
};
/// Reports the live members of the cluster.
using member_lister = std::function<void(std::function<void(std::vector<named_node>)> on_done)>;
/// Formats a response body. It can be slow, so do not call it on the node's event loop.
using text_writer = std::function<std::string()>;
/// Takes a snapshot of the node's metrics, and passes `on_done` a function that formats the snapshot.
using metrics_source = std::function<void(std::function<void(text_writer)> on_done)>;

/// Writes a message to the node's log.
using log_function = std::function<void(const std::string&)>;

struct node_interface {
  std::string name;
  std::string cluster;
  std::size_t pool_threads = 1;
  reflection::dynamic_client cluster_client;
  std::shared_ptr<router::channel> channel;  // the one behind `cluster_client`
  interface_finder find_interface;
  service_lister list_services;
  member_lister list_members;
  /// See `gossip_actor::inspect` and `gossip_actor::history`.
  std::function<void(std::function<void(membership::gossip_actor::report)> on_done)> inspect_membership;
  std::function<void(std::uint64_t after, std::function<void(membership::gossip_actor::event_page)> on_done)>
      read_membership_events;
  std::function<std::uint64_t()> membership_version;  // increases whenever the membership changes
  readiness_check check_ready;
  /// Reports success if any node in the cluster has a ready replica of `service`, or else the reason why not.
  std::function<void(const std::string& service, std::function<void(result<void>)> on_done)>
      check_service_ready;
  /// Returns how much longer the node's least responsive event loop may stay unresponsive before it is
  /// considered stuck. The result is negative if it is already stuck. Thread-safe.
  std::function<duration()> time_until_stuck;
  /// Records the validity period of the current HTTPS certificate, for `Admin.status`. Thread-safe.
  std::function<void(security::validity_period)> report_certificate;
  metrics_source collect_metrics;
  /// Starts a coroutine on the node, with a context that expires after `timeout`; see
  /// `managed_node::run_task`.
  std::function<void(std::string name, std::function<task<>(context&)> work, duration timeout)> run_task;
  log_function info, warn;
  /// Logs at most one line per second, at level info. Thread-safe.
  log_function log_denial;
  /// Returns a function that logs at most one error per second, for errors that clients can trigger at will.
  /// Each such function is thread-safe, and shares its limit only with its copies.
  std::function<log_function()> make_throttled_log;
};

}  // namespace troupe::gateway
