// What the admin service tells, written into its messages.
#pragma once

#include <string>

#include <troupe/admin.troupe.hpp>

#include "membership/gossip_actor.hpp"
#include "membership/swim/swim.hpp"
#include "router/router_actor.hpp"
#include "server/server_actor.hpp"
#include "telemetry/logging/call_log_buffer.hpp"

namespace troupe {

/// `known`: all members, which the accuser and the observers are among.
void write_member(admin::Member::Builder to, const membership::member& from,
                  const std::vector<membership::member>& known, time_point now);
void write_line(admin::LogLine::Builder to, const call_line& from);
void write_event(admin::MemberEvent::Builder to, const membership::past_event& from, time_point now);
/// `offers`: what the service is; null where that is not known.
void write_service(admin::ServiceInfo::Builder to, const server::service_report& from,
                   const interface_descriptor* offers);
void write_links(admin::Admin::ConnectionsResults::Builder results, const server::server_actor::report& in,
                 const router::router_actor::report& out, const membership::gossip_actor::report& gossip);
void write_explanation(admin::Explanation::Builder to, const router::router_actor::service_view& from,
                       time_point now);
/// `caller`: the node that made the call, and is writing this.
void write_call(admin::RecentCall::Builder to, const router::recent_call& from, const identity& caller,
                time_point now);

}  // namespace troupe
