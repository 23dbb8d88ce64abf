// The admin service (`troupe.Admin`), which every node hosts for introspection and control. The `troupe`
// command is its main client. The methods are documented in idl/troupe/admin.capnp. Handlers run on the event
// loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/admin.troupe.hpp>
#include <troupe/synchronization.hpp>

#include "node/admin/managed_node.hpp"
#include "node/admin/node_metrics.hpp"
#include "runtime/dedicated_thread.hpp"

namespace troupe {

class admin_service final : public admin::AdminService {
 public:
  explicit admin_service(managed_node& owner) : node_(owner) {}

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

  task<> status(context& ctx, StatusParams::Reader params, StatusResults::Builder results) override;

  task<> trafficPolicies(context& ctx, TrafficPoliciesParams::Reader params,
                         TrafficPoliciesResults::Builder results) override;
  task<> applyTrafficPolicies(context& ctx, ApplyTrafficPoliciesParams::Reader params,
                              ApplyTrafficPoliciesResults::Builder results) override;
  task<> serviceOptions(context& ctx, ServiceOptionsParams::Reader params,
                        ServiceOptionsResults::Builder results) override;

 private:
  /// Logs the call to the audit log, and returns whether the node allows fault injection. If the node does
  /// not, this function also fails the request with `failed_precondition`.
  bool check_faults_allowed(context& ctx, const char* method);
  void write_services(capnp::List<admin::ServiceInfo>::Builder list,
                      const std::vector<server::service_report>& hosted, store_error detail) const;
  /// Runs on `status_thread_`.
  void write_status(admin::NodeStatus::Builder builder, const node_snapshot& snapshot);
  void audit(context& ctx, std::string_view method, const std::string& target = {}) const {
    write_audit_line(*node_.shared->log, ctx, descriptor().service, method, target);
  }

  managed_node& node_;
  /// The cores and bytes of memory that the process may use. They are read once, when first needed.
  std::optional<std::pair<std::size_t, std::uint64_t>> resource_limits_;
  /// Counts the open `watch` streams of each caller, keyed by the caller's name. Every stream holds a
  /// `shared_ptr` to its caller's value, so the `use_count` is the number of streams.
  std::map<std::string, std::weak_ptr<const bool>> watch_streams_by_caller_;
  async_mutex status_mutex_;  // Requests wait here, where they can be shed and hold no snapshot yet.
  /// Building a status would delay the loop's calls, and must work while a stuck service or a slow database
  /// occupies the shared threads. Declared last, because its jobs use the other members.
  std::optional<runtime::dedicated_thread> status_thread_;
};

}  // namespace troupe
