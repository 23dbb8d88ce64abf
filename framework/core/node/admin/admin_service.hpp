// The admin service (`troupe.Admin`), which every node hosts for introspection and control. The `troupe`
// command is its main client. The methods are documented in idl/troupe/admin.capnp. Handlers run on the event
// loop.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/admin.troupe.hpp>

#include "node/admin/managed_node.hpp"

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

  // Virtual actors.
  task<> actors(context& ctx, ActorsParams::Reader params, ActorsResults::Builder results) override;
  task<> locate(context& ctx, LocateParams::Reader params, LocateResults::Builder results) override;
  task<> inspect(context& ctx, InspectParams::Reader params, InspectResults::Builder results) override;
  task<> listActors(context& ctx, ListActorsParams::Reader params,
                    ListActorsResults::Builder results) override;
  task<> listPending(context& ctx, ListPendingParams::Reader params,
                     ListPendingResults::Builder results) override;
  task<> deactivateActor(context& ctx, DeactivateActorParams::Reader params,
                         DeactivateActorResults::Builder results) override;
  task<> deleteActor(context& ctx, DeleteActorParams::Reader params,
                     DeleteActorResults::Builder results) override;
  task<> cancelPending(context& ctx, CancelPendingParams::Reader params,
                       CancelPendingResults::Builder results) override;
  task<> retryPending(context& ctx, RetryPendingParams::Reader params,
                      RetryPendingResults::Builder results) override;
  task<> wakeActors(context& ctx, WakeActorsParams::Reader params,
                    WakeActorsResults::Builder results) override;
  task<> topics(context& ctx, TopicsParams::Reader params, TopicsResults::Builder results) override;

  // The dashboard's data.
  task<> status(context& ctx, StatusParams::Reader params, StatusResults::Builder results) override;

  // Traffic policies.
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
  /// The store's own error message could quote an actor's key or state, so only operators may see it.
  enum class store_error : bool { hidden, shown };
  static std::string describe_health_problem(const virtual_actors::actor_totals& totals, store_error detail);
  void write_services(capnp::List<admin::ServiceInfo>::Builder list,
                      const std::vector<server::service_report>& hosted, store_error detail) const;
  void write_calls(capnp::List<admin::RecentCall>::Builder list,
                   const std::vector<router::recent_call>& recent) const;
  /// Writes an audit log line that records who called `method` and from which address. `target` names what
  /// the call changes, if the method alone does not.
  void audit(context& ctx, std::string_view method, const std::string& target = {}) const;
  /// Remembers a change that an operator has made, for `status`. `target` is the affected service, or empty
  /// if the change affects the whole node. `description` must not contain user data, such as an actor's key.
  void record_action(std::string target, std::string description);
  /// Awaits `command`, which acts on a virtual actor of the service `target`. Then either fails the request
  /// or records the action, which `verb` describes.
  task<> finish_actor_command(context& ctx, task<result<void>> command, capnp::Text::Reader target,
                              const char* verb);
  void write_actions(admin::NodeStatus::Builder status) const;

  struct operator_action {
    std::uint64_t number = 0;
    time_point time{};
    std::string service, description;
  };
  static constexpr std::size_t max_actions = 16;

  managed_node& node_;
  std::deque<operator_action> actions_;  // oldest first
  /// The cores and bytes of memory that the process may use. They are read once, when first needed.
  std::optional<std::pair<std::size_t, std::uint64_t>> resource_limits_;
  /// Counts the open `watch` streams of each caller, keyed by the caller's name. Every stream holds a
  /// `shared_ptr` to its caller's value, so the `use_count` is the number of streams.
  std::map<std::string, std::weak_ptr<const bool>> watch_streams_by_caller_;
};

}  // namespace troupe
