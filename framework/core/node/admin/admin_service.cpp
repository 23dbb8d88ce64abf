#include "node/admin/admin_service.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <unistd.h>

#include <troupe/offload.hpp>

#include "api/callback_awaiter.hpp"
#include "base/admin_services.hpp"
#include "base/escape.hpp"
#include "base/glob.hpp"
#include "base/os/resource_limits.hpp"
#include "base/os/thread.hpp"
#include "net/network_fault_injector.hpp"
#include "node/admin/policy_manager.hpp"
#include "node/admin/serialization.hpp"
#include "node/config/traffic_policy_file.hpp"
#include "runtime/clock.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/text.hpp"

namespace troupe {

namespace {

using wire::text_of;

constexpr std::uint32_t max_calls = 1000;  // The maximum number of calls in one `calls` response.
constexpr auto watch_poll_interval = std::chrono::milliseconds(100);

auto await_members(managed_node& node) {
  return await_callback<membership::gossip_actor::report>([&](auto done) { node.gossip().inspect(done); });
}
auto await_events(managed_node& node, std::uint64_t after) {
  return await_callback<membership::gossip_actor::event_page>(
      [&node, after](auto done) { node.gossip().history(after, done); });
}
auto await_calls(managed_node& node, const auto& select) {
  return await_callback<std::vector<router::recent_call>>(
      [&](auto done) { node.router().list_calls(select, done); });
}

/// A direct caller without an identity has the cluster key, and therefore all of an operator's rights.
bool is_operator(const context& ctx) {
  const auto* const caller = ctx.peer_identity();
  return caller != nullptr ? caller->kind == principal_kind::human_operator : ctx.forwarded_by().empty();
}

std::string unready_reason(const managed_node& node, std::string_view service, bool is_for_operator) {
  const auto status = node.health.get(service).status;
  return is_for_operator ? status.reason : status.redacted().reason;
}

duration fault_delay(std::uint64_t micros) {
  return std::chrono::microseconds(std::min(micros, to_micros(1min)));
}

std::string describe_fault(const std::string& service, const admission::injected_fault& fault) {
  std::string effects;
  if (fault.delay > duration::zero()) effects += ", " + format_duration(fault.delay) + " delay";
  if (fault.fail_percent > 0) effects += ", " + std::to_string(fault.fail_percent) + "% failures";
  if (fault.reject_percent > 0) effects += ", " + std::to_string(fault.reject_percent) + "% rejections";
  if (effects.empty()) return "cleared the fault in " + service;
  return "injected a fault (" + effects.substr(2) + ") into " + service;
}

void write_certificate(admin::NodeStatus::Certificate::Builder builder,
                       const std::pair<std::string, security::validity_period>& entry) {
  const auto now = static_cast<std::int64_t>(runtime::wall_seconds());
  builder.setOption(entry.first);
  builder.setSecondsLeft(entry.second.not_after - now);
  builder.setNeedsRenewal(entry.second.needs_renewal(now));
}

void write_action(admin::NodeStatus::Action::Builder builder, const operator_action& action) {
  builder.setNumber(action.number);
  builder.setAgoMicros(to_micros(runtime::now() - action.time));
  builder.setService(action.service);
  builder.setDescription(action.description);
}

void write_disagreement(admin::NodeStatus::Disagreement::Builder builder,
                        const std::pair<disagreement_table::subject, std::string>& entry) {
  builder.setService(entry.first.first);
  builder.setTopic(entry.first.second);
  builder.setDescription(entry.second);
}

}  // namespace

task<> admin_service::node(context&, NodeParams::Reader, NodeResults::Builder results) {
  auto builder = results.initNode();
  builder.setId(node_.shared->self.node().value);
  builder.setEpoch(node_.shared->self.epoch().value);
  builder.setName(node_.shared->name);
  builder.setCluster(node_.shared->cluster);
  builder.setAddress(to_string(node_.shared->address));
  builder.setPid(static_cast<std::uint32_t>(::getpid()));
  builder.setUptimeMicros(to_micros(runtime::now() - node_.started()));
  builder.setVersion(TROUPE_VERSION);
  builder.setZone(node_.shared->zone);
  co_return;
}

task<> admin_service::members(context& ctx, MembersParams::Reader, MembersResults::Builder results) {
  const auto report = co_await await_members(node_);
  auto list = results.initMembers(count_of(report.members));
  write_list(list, report.members, write_member, report.members, runtime::now());
  for (auto member : list)
    if (member.getId() == node_.shared->self.node().value)
      for (auto unready : member.getUnreadyServices())
        unready.setReason(unready_reason(node_, unready.getName().cStr(), is_operator(ctx)));
  const auto& failures = report.seed_failures;
  write_list(results.initSeeds(count_of(failures)), failures, [](auto seed, const auto& failure) {
    seed.setAddress(to_string(failure.first));
    seed.setError(failure.second.message);
  });
}

task<> admin_service::services(context& ctx, ServicesParams::Reader, ServicesResults::Builder results) {
  const auto reports = co_await await_callback<std::vector<server::server_actor::report>>(
      [this](auto on_result) { node_.server().inspect(std::move(on_result)); });
  const auto& hosted = reports.front().services;
  write_services(results.initServices(count_of(hosted)), hosted,
                 is_operator(ctx) ? store_error::shown : store_error::hidden);
}

task<> admin_service::describe(context& ctx, DescribeParams::Reader params,
                               DescribeResults::Builder results) {
  const auto* interface = node_.interface_of(text_of(params.getService()));
  if (interface == nullptr)
    co_return ctx.fail(code::not_found,
                       "node " + node_.shared->name + " does not serve " + text_of(params.getService()));
  const auto schema = schema_of(*interface);
  const auto schemas = reflection::schema_nodes(schema);
  results.setInterfaceId(interface->id);
  results.setDigest(reflection::schema_digest(schema));
  auto nodes = results.initNodes(count_of(schemas));
  for (capnp::uint i = 0; i < nodes.size(); ++i) nodes.setWithCaveats(i, schemas[i].getProto());
}

task<> admin_service::explain(context& ctx, ExplainParams::Reader params, ExplainResults::Builder results) {
  std::optional<method_id> method;
  if (params.getMethod() != admin::ANY_METHOD)
    method = method_id{params.getInterfaceId(), params.getMethod()};
  std::optional<std::uint64_t> key;
  if (params.getKeyed()) key = params.getKey();
  const auto explanation = co_await await_callback<result<router::router_actor::service_view>>(
      [this, method, key, service = text_of(params.getService()),
       declared_policy = text_of(params.getDeclaredPolicy())](auto on_result) {
        node_.router().explain(service, method, key, declared_policy, std::move(on_result));
      });
  if (!explanation) co_return ctx.fail(explanation.error());
  write_explanation(results.initExplanation(), *explanation, runtime::now());
}

task<> admin_service::explainCall(context& ctx, ExplainCallParams::Reader params,
                                  ExplainCallResults::Builder results) {
  const auto call = co_await await_callback<result<router::recent_call>>(
      [this, name = text_of(params.getCall())](auto on_result) {
        node_.router().find_call(name, std::move(on_result));
      });
  if (!call) co_return ctx.fail(call.error());
  write_call(results.initCall(), *call, node_.shared->self, runtime::now());
}

task<> admin_service::calls(context&, CallsParams::Reader params, CallsResults::Builder results) {
  if (params.getTap())
    node_.router().open_tap({text_of(params.getService()), text_of(params.getMethod()),
                             std::chrono::microseconds(params.getMinDurationMicros())});
  const auto limit = std::min(params.getLimit(), max_calls);
  const router::call_filter filter{text_of(params.getService()), params.getFailedOnly(),
                                   params.getRetriedOnly()};
  const auto select_calls = [filter, limit](const auto& history) { return history.list(filter, limit); };
  auto recent = co_await await_calls(node_, select_calls);
  std::ranges::reverse(recent);
  if (recent.size() > limit) recent.resize(limit);
  write_list(results.initCalls(count_of(recent)), recent, write_call, node_.shared->self, runtime::now());
}

task<> admin_service::trace(context& ctx, TraceParams::Reader params, TraceResults::Builder results) {
  const auto id = text_of(params.getId());
  const auto trace_id = rpc::trace_context::parse_id(id);
  if (!trace_id)
    co_return ctx.fail(code::invalid_argument,
                       "'" + id + "' is not a valid trace id; expected 32 hexadecimal digits");
  const auto select_calls = [trace_id](const auto& history) { return history.find_by_trace(*trace_id); };
  const auto recent = co_await await_calls(node_, select_calls);
  write_list(results.initCalls(count_of(recent)), recent, write_call, node_.shared->self, runtime::now());
  const auto lines = node_.call_logs->find_by_trace(*trace_id);
  write_list(results.initLogLines(count_of(lines)), lines, write_log_line);
}

task<> admin_service::events(context&, EventsParams::Reader params, EventsResults::Builder results) {
  const auto history = co_await await_events(node_, params.getAfter());
  write_list(results.initEvents(count_of(history.events)), history.events, write_event, runtime::now());
  results.setLast(history.last_sequence);
}

task<> admin_service::watch(context& ctx, WatchParams::Reader, WatchResults::Builder,
                            sink<admin::MemberEvent> events) {
  // Each stream polls the membership history. A caller with many streams polls less often, so that it cannot
  // monopolize the event loop.
  constexpr long streams_at_full_rate = 16;
  std::erase_if(watch_streams_by_caller_, [](const auto& caller) { return caller.second.expired(); });
  auto streams = watch_streams_by_caller_[ctx.caller()].lock();
  if (!streams) watch_streams_by_caller_[ctx.caller()] = streams = std::make_shared<const bool>();
  for (std::uint64_t last = 0; !ctx.cancelled();) {
    const auto history = co_await await_events(node_, last);
    for (const auto& event : history.events) {
      co_await events.send(
          [&](admin::MemberEvent::Builder builder) { write_event(builder, event, runtime::now()); });
      // End the stream when this node starts to drain, because graceful shutdown waits for open streams.
      if (event.subject.id == node_.shared->self && event.subject.mode == membership::mode::draining)
        co_return;
    }
    last = history.last_sequence;
    co_await ctx.sleep(watch_poll_interval * (1 + streams.use_count() / streams_at_full_rate));
  }
}

task<> admin_service::join(context& ctx, JoinParams::Reader params, JoinResults::Builder) {
  audit(ctx, "join");
  std::vector<std::string> seeds;
  for (const auto seed : params.getSeeds()) {
    seeds.push_back(text_of(seed));
    if (const auto parts = split_host_port(seeds.back()); !parts) co_return ctx.fail(parts.error());
  }
  node_.gossip().join(std::move(seeds));
  node_.actions.record("", "added seed nodes");
}

task<> admin_service::keyring(context&, KeyringParams::Reader, KeyringResults::Builder results) {
  const auto report = co_await await_callback<membership::keyring_manager::report>(
      [this](auto on_result) { node_.gossip().inspect_keyring(std::move(on_result)); });
  results.setEncrypted(!report.keys.empty());
  results.setFile(report.path);
  results.setError(report.write_error);
  write_list(results.initKeys(count_of(report.keys)), report.keys, [&](auto builder, const auto& key) {
    builder.setId(security::to_string(key.id));
    builder.setState(std::string(security::to_string(key.state)));
    builder.setPrimary(report.primary == key.id);
    builder.setRetiredAt(key.retired_at);
  });
}

task<> admin_service::mayCall(context& ctx, MayCallParams::Reader params, MayCallResults::Builder results) {
  const auto service_name = text_of(params.getService());
  const auto method_name = text_of(params.getMethod());
  const auto* const interface = node_.interface_of(service_name);
  if (interface == nullptr)
    co_return ctx.fail(code::not_found, "node " + node_.shared->name + " does not serve " + service_name);
  for (const auto& method : interface->methods) {
    if (method.name != method_name) continue;
    const auto [allowed, reason] =
        node_.explain_access(text_of(params.getPrincipal()), ctx.user(), service_name, method);
    results.setAllowed(allowed);
    results.setReason(reason);
    co_return;
  }
  ctx.fail(code::not_found, service_name + " has no method '" + method_name + "'");
}

task<> admin_service::updateKeyring(context& ctx, UpdateKeyringParams::Reader params,
                                    UpdateKeyringResults::Builder results) {
  audit(ctx, "updateKeyring");
  const auto command = params.getCommand();
  const auto* const first = reinterpret_cast<const std::byte*>(command.begin());
  const auto outcome = co_await await_callback<result<std::string>>(
      [this, bytes = std::vector<std::byte>(first, first + command.size())](auto on_result) {
        node_.gossip().run_keyring_command(bytes, std::move(on_result));
      });
  if (!outcome) co_return ctx.fail(outcome.error());
  results.setMessage(*outcome);
  node_.actions.record("", "changed the keyring");
}

task<> admin_service::connections(context&, ConnectionsParams::Reader, ConnectionsResults::Builder results) {
  auto snapshot = co_await await_callback<node_snapshot>(std::bind_front(take_snapshot, std::ref(node_)));
  write_connections(results, snapshot);
  // Only the node's own counters are needed.
  for (auto& server : snapshot.servers) server.services.clear();
  for (auto& router : snapshot.routers) router.services.clear();
  write_counters(results, build_metrics(snapshot, node_));
}

bool admin_service::check_faults_allowed(context& ctx, const char* method) {
  audit(ctx, method);
  if (node_.options.allow_faults) return true;
  ctx.fail(
      code::failed_precondition,
      "node " + node_.shared->name + " does not allow fault injection: start it with --allow-faults true");
  return false;
}

task<> admin_service::fault(context& ctx, FaultParams::Reader params, FaultResults::Builder) {
  if (!check_faults_allowed(ctx, "fault")) co_return;
  if (params.getFailPercent() + params.getRejectPercent() > 100)
    co_return ctx.fail(code::invalid_argument,
                       "the sum of failPercent and rejectPercent must not exceed 100");
  if (is_admin_service(text_of(params.getService())))
    co_return ctx.fail(code::invalid_argument, "cannot inject a fault into " + text_of(params.getService()) +
                                                   ": operators need it to repair the cluster");
  const admission::injected_fault fault{.delay = fault_delay(params.getDelayMicros()),
                                        .reject_percent = params.getRejectPercent(),
                                        .fail_percent = params.getFailPercent()};
  const auto applied = co_await await_callback<result<void>>(
      [this, fault, service = text_of(params.getService())](auto on_result) {
        node_.server().set_fault(service, fault, std::move(on_result));
      });
  if (!applied) co_return ctx.fail(applied.error());
  node_.actions.record(text_of(params.getService()), describe_fault(text_of(params.getService()), fault));
}

task<> admin_service::networkFault(context& ctx, NetworkFaultParams::Reader params,
                                   NetworkFaultResults::Builder results) {
  if (!check_faults_allowed(ctx, "networkFault")) co_return;
  const auto pattern = text_of(params.getFrom());
  const network_fault fault{fault_delay(params.getDelayMicros()), params.getDropPercent()};
  auto& engine = node_.shared->engine;
  if (fault == network_fault{}) {
    engine.post_to_each_loop([pattern](net::event_loop& loop) { loop.faults().clear(pattern); });
    co_return node_.actions.record("", "cleared a network fault");
  }
  auto report = co_await await_members(node_);
  std::erase_if(report.members, [&](const auto& member) {
    return member.name == node_.shared->name || !glob_matches(pattern, member.name);
  });
  if (report.members.empty())
    co_return ctx.fail(code::not_found, "node " + node_.shared->name +
                                            " knows no other member whose name matches '" + pattern +
                                            "'; list the members with troupe members");
  auto list = results.initMembers(count_of(report.members));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    engine.post_to_each_loop([member = report.members[i], fault](net::event_loop& loop) {
      loop.faults().set(member.name, member.address, fault);
    });
    list.set(i, report.members[i].name);
  }
  node_.actions.record("", "injected a network fault");
}

task<> admin_service::drain(context& ctx, DrainParams::Reader params, DrainResults::Builder) {
  audit(ctx, "drain");
  node_.actions.record("", "requested a drain");
  node_.request_shutdown(ctx.caller() + " requested a drain: " + text_of(params.getReason()));
  co_return;
}

// --- Statistics ----------------------------------------------------------------------------------------

void admin_service::write_services(capnp::List<admin::ServiceInfo>::Builder list,
                                   const std::vector<server::service_report>& hosted,
                                   store_error detail) const {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setName(hosted[i].name);
    list[i].setInterfaceId(hosted[i].interface_id);
    list[i].setPlacement(std::string(to_string(hosted[i].runs_on)));
    list[i].setUnreadyReason(unready_reason(node_, hosted[i].name, detail == store_error::shown));
    for (const auto* const extension : node_.extensions()) {
      const auto problem = extension->store_problem_of(hosted[i].name, detail);
      if (!problem) continue;
      list[i].setHasActors(true);
      list[i].setStoreProblem(*problem);
    }
  }
}

task<> admin_service::status(context&, StatusParams::Reader, StatusResults::Builder results) {
  const auto guard = co_await status_mutex_.lock();
  auto taken = co_await await_callback<node_snapshot>(std::bind_front(take_snapshot, std::ref(node_)));
  auto build = [this, snapshot = std::move(taken)] {
    auto message = std::make_unique<capnp::MallocMessageBuilder>();
    write_status(message->initRoot<admin::NodeStatus>(), snapshot);
    return message;
  };
  using work = detail::work_outcome<decltype(build)>;
  auto built = co_await await_callback<work::outcome_type>([&](auto on_result) {
    auto job = [own_build = std::move(build), on_result]() mutable { on_result(work::run(own_build)); };
    try {
      if (!status_thread_ && node_.shared->engine.has_threads()) status_thread_.emplace();
    } catch (const os::thread_error&) {
      // A node at its limit on threads must still report its status.
    }
    status_thread_ ? status_thread_->post(std::move(job)) : job();
  });
  results.setStatus(work::unwrap(std::move(built))->getRoot<admin::NodeStatus>());
}

void admin_service::write_status(admin::NodeStatus::Builder builder, const node_snapshot& snapshot) {
  if (!resource_limits_) resource_limits_.emplace(os::usable_cores(), os::usable_memory());
  builder.setEpoch(node_.shared->self.epoch().value);
  builder.setUptimeMicros(to_micros(runtime::now() - node_.started()));
  builder.setCpuMicros(to_micros(os::cpu_time()));
  builder.setCores(static_cast<std::uint32_t>(resource_limits_->first));
  builder.setResidentBytes(os::resident_bytes());
  builder.setMemoryLimitBytes(resource_limits_->second);
  builder.setEventLoopLagMicros(to_micros(snapshot.gossip.loop_lag));
  const auto certificates = node_.certificates.list();
  write_list(builder.initCertificates(count_of(certificates)), certificates, write_certificate);
  const auto disagreements = node_.disagreements.list();
  write_list(builder.initDisagreements(count_of(disagreements)), disagreements, write_disagreement);
  const auto actions = node_.actions.list();
  write_list(builder.initActions(count_of(actions)), actions, write_action);
  const auto& hosted = snapshot.servers.front().services;
  write_services(builder.initServices(count_of(hosted)), hosted, store_error::hidden);
  write_metrics(builder, build_metrics(snapshot, node_));
}

// --- Traffic policies ----------------------------------------------------------------------------------

task<> admin_service::trafficPolicies(context&, TrafficPoliciesParams::Reader params,
                                      TrafficPoliciesResults::Builder results) {
  const auto report = co_await await_callback<policy_manager::report>(
      [this, service = text_of(params.getService())](auto on_result) {
        node_.policies().list(service, std::move(on_result));
      });
  write_list(results.initRevisions(count_of(report.revisions)), report.revisions, write_revision);
  if (report.in_effect) write_revision(results.initInEffect(1)[0], *report.in_effect);
  results.setIsSaving(report.is_saving);
  results.setIsSaved(report.is_saved);
}

task<> admin_service::applyTrafficPolicies(context& ctx, ApplyTrafficPoliciesParams::Reader params,
                                           ApplyTrafficPoliciesResults::Builder) {
  std::string services;
  for (const auto change : params.getChanges())
    services += (services.empty() ? "" : ", ") + text_of(change.getService());
  audit(ctx, "applyTrafficPolicies", summarize_message(services));
  if (params.getChanges().size() == 0)
    co_return ctx.fail(code::invalid_argument,
                       "'changes' is empty; list at least one policy (under /api, pass the parameters in the "
                       "query parameter 'message', because the body is ignored)");
  const auto author = ctx.peer_identity() != nullptr ? short_name(*ctx.peer_identity()) : ctx.caller();
  std::vector<policy_revision> revisions;
  for (const auto change : params.getChanges()) {
    const auto name = text_of(change.getService());
    const auto table = parse_service_policy(name, wire::view_of(change.getText()), "the policy of " + name,
                                            unknown_keys::rejected);
    if (!table) co_return ctx.fail(table.error());
    revisions.push_back({name, change.getBaseVersion() + 1,
                         change.hasSignature() ? change.getUnixMicros() : runtime::wall_micros(), author,
                         change.hasSignature() ? text_of(change.getText()) : table->text,
                         std::string(wire::bytes_of(change.getSignature()))});
  }
  const auto added = co_await await_callback<result<void>>(
      [this, &revisions](auto on_result) { node_.policies().add(revisions, std::move(on_result)); });
  if (!added) co_return ctx.fail(added.error());
  // Only this node records the change, so it appears once on the dashboard.
  for (const auto& revision : revisions)
    node_.actions.record(revision.service, "changed the traffic policy of " + revision.service +
                                               " to version " + std::to_string(revision.version));
}

task<> admin_service::serviceOptions(context&, ServiceOptionsParams::Reader params,
                                     ServiceOptionsResults::Builder results) {
  const auto name = text_of(params.getService());
  const auto retries = router::options{node_.options.routing}.retry_options_of(name);
  auto builder = results.initOptions();
  builder.setMaxAttempts(retries.max_attempts);
  builder.setRetryBudgetRatio(retries.budget_ratio);
  const auto limit = node_.server().configured_rate_limit(name);
  if (!limit) co_return;
  builder.setIsHosted(true);
  builder.setRateLimit(limit->per_second);
  builder.setRateLimitBurst(limit->burst);
}

}  // namespace troupe
