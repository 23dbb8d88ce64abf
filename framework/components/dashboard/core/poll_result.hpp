// The input of the dashboard's history: the outcome of polling every member of the cluster once.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "membership/swim/event_history.hpp"
#include "membership/swim/member.hpp"
#include "node/admin/cluster_view/node_status.hpp"

namespace troupe::dashboard {

using cluster_view::add;
using cluster_view::call_counts;
using cluster_view::caller_counts;
using cluster_view::client_counters;
using cluster_view::gateway_counters;
using cluster_view::gateway_outcome;
using cluster_view::hosted_service;
using cluster_view::increase;
using cluster_view::network_counts;
using cluster_view::node_status;
using cluster_view::replica_counters;
using cluster_view::server_counters;

inline bool has_departed(const membership::member& member) {
  return member.state == membership::state::dead || member.state == membership::state::left;
}

struct poll_result {
  time_point time{};    // when the poll ended
  std::string gateway;  // the name of the polling node
  /// The gateway's member list, including the members that are dead or have left.
  std::vector<membership::member> members;
  std::vector<membership::past_event> events;  // the membership events since the previous poll
  /// The response of each member that was polled, by its name. A member that has just joined has none.
  std::map<std::string, result<node_status>> statuses;
  /// The reason why the gateway's member list may be wrong, or an empty string.
  std::string connectivity_problem;
  std::vector<std::string> unreachable_seeds;  // each has an address and an error message
};

}  // namespace troupe::dashboard
