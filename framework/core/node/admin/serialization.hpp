// Converts the node's internal reports into the Cap'n Proto messages of the admin service
// (idl/troupe/admin.capnp).
#pragma once

#include <troupe/admin.troupe.hpp>

#include "membership/gossip_actor.hpp"
#include "node/admin/node_metrics.hpp"
#include "node/logging/call_log_buffer.hpp"
#include "router/router_actor.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe {

capnp::uint count_of(const auto& items) { return static_cast<capnp::uint>(items.size()); }

/// Calls `write(builder, item, arguments...)` for each of `items`. REQUIRES: `list` has the same size.
void write_list(auto list, const auto& items, const auto& write, const auto&... arguments) {
  for (capnp::uint i = 0; const auto& item : items) write(list[i++], item, arguments...);
}

/// Serializes `member`. The full member list, `members`, is used to look up the names of the nodes that
/// reported `member` as failing.
void write_member(admin::Member::Builder builder, const membership::member& member,
                  const std::vector<membership::member>& members, time_point now);
void write_log_line(admin::LogLine::Builder builder, const call_log_line& line);
void write_event(admin::MemberEvent::Builder builder, const membership::past_event& event, time_point now);
void write_revision(admin::PolicyRevision::Builder builder, const policy_revision& revision);
/// Omits the series that are zero.
void write_metrics(admin::NodeStatus::Builder status, metric_set metrics);
/// Writes the metrics that have no labels.
void write_counters(admin::Admin::ConnectionsResults::Builder results, metric_set metrics);
void write_connections(admin::Admin::ConnectionsResults::Builder results, const node_snapshot& snapshot);
void write_explanation(admin::Explanation::Builder builder, const router::router_actor::service_view& view,
                       time_point now);
/// Serializes a recorded call and its attempts. `caller` is the identity of this node, which made the call.
void write_call(admin::RecentCall::Builder builder, const router::recent_call& call, const identity& caller,
                time_point now);

}  // namespace troupe
