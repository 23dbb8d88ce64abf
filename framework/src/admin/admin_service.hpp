// The service that every node answers about itself: idl/troupe/admin.capnp.
#pragma once

#include <map>
#include <memory>
#include <string>

#include <troupe/admin.troupe.hpp>

#include "admin/managed_node.hpp"

namespace troupe {

class admin_service final : public admin::AdminService {
 public:
  explicit admin_service(managed_node& of) : of_(of) {}

  task<> node(context& ctx, NodeParams::Reader params, NodeResults::Builder results) override;
  task<> members(context& ctx, MembersParams::Reader params, MembersResults::Builder results) override;
  task<> services(context& ctx, ServicesParams::Reader params, ServicesResults::Builder results) override;
  task<> describe(context& ctx, DescribeParams::Reader params, DescribeResults::Builder results) override;
  task<> explain(context& ctx, ExplainParams::Reader params, ExplainResults::Builder results) override;
  task<> connections(context& ctx, ConnectionsParams::Reader params,
                     ConnectionsResults::Builder results) override;
  task<> fault(context& ctx, FaultParams::Reader params, FaultResults::Builder results) override;
  task<> networkFault(context& ctx, NetworkFaultParams::Reader params,
                      NetworkFaultResults::Builder results) override;
  task<> drain(context& ctx, DrainParams::Reader params, DrainResults::Builder results) override;
  task<> policy(context& ctx, PolicyParams::Reader params, PolicyResults::Builder results) override;
  task<> explainCall(context& ctx, ExplainCallParams::Reader params,
                     ExplainCallResults::Builder results) override;
  task<> calls(context& ctx, CallsParams::Reader params, CallsResults::Builder results) override;
  task<> trace(context& ctx, TraceParams::Reader params, TraceResults::Builder results) override;
  task<> events(context& ctx, EventsParams::Reader params, EventsResults::Builder results) override;
  task<> watch(context& ctx, WatchParams::Reader params, WatchResults::Builder results,
               sink<admin::MemberEvent> events) override;
  task<> keyring(context& ctx, KeyringParams::Reader params, KeyringResults::Builder results) override;
  task<> updateKeyring(context& ctx, UpdateKeyringParams::Reader params,
                       UpdateKeyringResults::Builder results) override;
  task<> join(context& ctx, JoinParams::Reader params, JoinResults::Builder results) override;
  task<> mayCall(context& ctx, MayCallParams::Reader params, MayCallResults::Builder results) override;

  // Of virtual actors (admin_actors.cpp)
  task<> actors(context& ctx, ActorsParams::Reader params, ActorsResults::Builder results) override;
  task<> locate(context& ctx, LocateParams::Reader params, LocateResults::Builder results) override;
  task<> inspect(context& ctx, InspectParams::Reader params, InspectResults::Builder results) override;

  // admin_recording.cpp
  task<> record(context& ctx, RecordParams::Reader params, RecordResults::Builder results,
                sink<admin::RecordedItem> items) override;

 private:
  /// Else the request has failed.
  bool may_fault(context& ctx, const char* method);
  /// Where the service of its name has virtual actors.
  void write_totals(admin::ServiceInfo::Builder of) const;
  void write_calls(capnp::List<admin::RecentCall>::Builder to,
                   const std::vector<router::recent_call>& from) const;
  /// Writes a line of the audit log: who called `method`, and from where.
  void audit(context& ctx, std::string_view method) const;

  managed_node& of_;
  /// One reference for each open `watch` stream, by the name of its caller.
  std::map<std::string, std::weak_ptr<const bool>> watchers_;
};

}  // namespace troupe
