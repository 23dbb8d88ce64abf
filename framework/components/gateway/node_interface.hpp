// The functions through which a gateway queries the node that hosts it.
//
// The asynchronous functions report their result by calling `on_done` once, on any thread. If the node stops
// first, `on_done` is destroyed without being called.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "http/port/throttled_log.hpp"
#include "membership/gossip_actor.hpp"

namespace troupe::gateway {

using interface_ptr = std::shared_ptr<const reflection::interface_view>;
/// Reports the sorted names of the services that have a live replica.
using service_lister = std::function<void(std::function<void(std::vector<std::string>)> on_done)>;
struct named_node {
  std::string name;
  node_id id;
  bool has_actor_admin = false;  // it hosts troupe.ActorAdmin
};
/// Reports the live members of the cluster.
using member_lister = std::function<void(std::function<void(std::vector<named_node>)> on_done)>;

struct node_interface {
  std::string name;
  std::string cluster;
  reflection::dynamic_client cluster_client;
  std::shared_ptr<router::channel> channel;  // the one behind `cluster_client`
  service_lister list_services;
  member_lister list_members;
  /// See `gossip_actor::inspect` and `gossip_actor::history`.
  std::function<void(std::function<void(membership::gossip_actor::report)> on_done)> inspect_membership;
  std::function<void(std::uint64_t after, std::function<void(membership::gossip_actor::event_page)> on_done)>
      read_membership_events;
  std::function<std::uint64_t()> membership_version;  // increases whenever the membership changes
  /// Reports how the schemas of a service's replicas conflict; see `disagreement_table::set`.
  std::function<void(const std::string& service, const std::string& description)> report_conflicts;
  /// Records that the keys that verify JWTs have been loaded, for the readiness checks. Thread-safe.
  std::function<void()> report_jwt_keys;
  /// Starts a coroutine on the node, with a context that expires after `timeout`; see
  /// `managed_node::run_task`.
  std::function<void(std::string name, std::function<task<>(context&)> work, duration timeout)> run_task;
  http::log_function warn;
  /// Returns a log for errors with a rate limit of its own; see `http::make_throttled_log`.
  std::function<http::log_function()> make_throttled_log;
};

}  // namespace troupe::gateway
