#include "node/admin/admin_service.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <unistd.h>

#include <troupe/offload.hpp>
#include <troupe/reflection/json.hpp>

#include "actors/clock.hpp"
#include "api/callback_awaiter.hpp"
#include "base/escape.hpp"
#include "base/glob.hpp"
#include "base/os/resource_limits.hpp"
#include "base/os/resource_usage.hpp"
#include "net/network_fault_injector.hpp"
#include "node/admin/serialization.hpp"
#include "node/admin/wakeups.hpp"
#include "node/config/traffic_policy_file.hpp"
#include "server/incoming_request.hpp"
#include "virtual_actors/activation_stats.hpp"
#include "virtual_actors/operator_commands.hpp"
#include "virtual_actors/topic_actor.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/text.hpp"

namespace troupe {

namespace {

using wire::text_of;

constexpr std::uint32_t max_calls = 1000;  // The maximum number of calls in one `calls` response.
constexpr auto watch_poll_interval = std::chrono::milliseconds(100);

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

void write_certificates(admin::NodeStatus::Builder status, const certificate_table& table) {
  const auto certificates = table.list();
  const auto now = static_cast<std::int64_t>(runtime::wall_seconds());
  auto list = status.initCertificates(static_cast<capnp::uint>(certificates.size()));
  capnp::uint index = 0;
  for (const auto& [option, validity] : certificates) {
    auto builder = list[index++];
    builder.setOption(option);
    builder.setSecondsLeft(validity.not_after - now);
    builder.setNeedsRenewal(validity.needs_renewal(now));
  }
}

using virtual_actors::activation_manager;
using virtual_actors::instance_group;
using virtual_actors::operator_command;

template <class Result, class Callback>
task<> deliver_result(task<Result> pending, Callback on_result) {
  on_result(co_await std::move(pending));
}

/// Throws `application_error` if this node does not host `service` as virtual actors.
std::shared_ptr<instance_group> require_group(managed_node& node, capnp::Text::Reader service) {
  if (auto group = node.find_virtual_actors(wire::view_of(service))) return group;
  throw application_error(
      code::not_found,
      "node " + node.shared->name + " hosts no virtual actors of service " + wire::text_of(service));
}

/// Returns the instance of `service` that runs the actor `key`. Throws `application_error` if either is
/// invalid.
std::size_t instance_of_key(managed_node& node, capnp::Text::Reader service, capnp::Text::Reader key) {
  const auto group = require_group(node, service);
  const auto parsed =
      virtual_actors::parse_actor_key(*node.interface_of(wire::view_of(service)), wire::text_of(key));
  if (!parsed) throw application_error(parsed.error().code, parsed.error().message);
  return group->instance_of(parsed->second);
}

/// Runs `query` on the `activation_manager` of one instance of `service`, and returns the result. Throws
/// `application_error` if this node does not host `service` as virtual actors, or if the instance is down.
template <class Result>
task<Result> query_instance(managed_node& node, capnp::Text::Reader service, std::size_t instance,
                            const std::function<task<Result>(activation_manager&)>& query) {
  const auto group = require_group(node, service);
  auto answer = co_await await_callback<std::optional<Result>>([&](auto on_result) {
    const bool is_running = group->post(instance, [query, on_result](activation_manager& manager) {
      manager.start_background_task(deliver_result(query(manager), on_result));
    });
    if (!is_running) on_result(std::nullopt);
  });
  if (answer) co_return std::move(*answer);
  throw application_error(code::unavailable, "instance " + std::to_string(instance) + " of service " +
                                                 wire::text_of(service) +
                                                 " is starting or restarting; try again");
}

/// Finds the actor with the given key. Throws `application_error` if the lookup fails.
task<virtual_actors::actor_location> locate_actor(managed_node& node, capnp::Text::Reader service,
                                                  capnp::Text::Reader key) {
  const std::function query = [interface = node.interface_of(wire::view_of(service)),
                               key = wire::text_of(key)](activation_manager& manager) {
    return locate(manager, *interface, key);
  };
  const auto instance = instance_of_key(node, service, key);
  auto location = co_await query_instance(node, service, instance, query);
  if (!location) throw application_error(location.error().code, location.error().message);
  co_return std::move(*location);
}

/// Runs `list`, which reads a page from the store. Throws `application_error` if that fails.
template <class Page, class Query>
task<Page> read_page(managed_node& node, capnp::Text::Reader service,
                     task<result<Page>> (*list)(const virtual_actors::runtime_context&,
                                                const interface_descriptor&, Query),
                     const Query& selection) {
  const std::function query = [interface = node.interface_of(wire::view_of(service)), list,
                               selection](activation_manager& manager) {
    return list(manager.runtime(), *interface, selection);
  };
  auto page = co_await query_instance(node, service, instance_group::coordinator_instance, query);
  if (!page) throw application_error(page.error().code, page.error().message);
  co_return std::move(*page);
}

/// Runs `action` on the actor that `params` name.
template <class Params>
task<result<void>> command_actor(managed_node& node, context& ctx, Params params,
                                 operator_command::kind action) {
  operator_command command{.action = action, .key_text = wire::text_of(params.getKey())};
  command.deadline = ctx.deadline();
  if constexpr (requires { params.getReminder(); }) {
    command.message = params.getMessage();
    command.reminder = wire::text_of(params.getReminder());
  }
  const std::function query = [interface = node.interface_of(wire::view_of(params.getService())),
                               command](activation_manager& manager) {
    return run_operator_command(manager, *interface, command);
  };
  const auto instance = instance_of_key(node, params.getService(), params.getKey());
  co_return co_await query_instance(node, params.getService(), instance, query);
}

/// Names the actor of a command, for the audit log.
std::string describe_target(const auto& params) {
  return escape_control_characters(wire::text_of(params.getService()) + " '" +
                                   wire::text_of(params.getKey()) + "'");
}

void write_actors(capnp::List<admin::LiveActor>::Builder list,
                  const std::vector<virtual_actors::activation_stats::entry>& entries) {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    wire::fill(list[i].initKey(wire::size_of(entries[i].key)), entries[i].key);
    list[i].setCalls(entries[i].calls);
    list[i].setBytes(entries[i].bytes);
  }
}

void write_topic(admin::TopicInfo::Builder builder, const virtual_actors::topic_report& topic) {
  wire::fill(builder.initName(wire::size_of(topic.name)), topic.name);
  builder.setMessages(topic.messages);
  builder.setSubscriberCount(static_cast<std::uint32_t>(topic.subscriber_count));
  auto list = builder.initSubscribers(static_cast<capnp::uint>(topic.subscribers.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setName(topic.subscribers[i].name);
    list[i].setLagMessages(topic.subscribers[i].lag.messages);
    list[i].setLagMicros(topic.subscribers[i].lag.micros);
  }
}

capnp::InterfaceSchema schema_of(const interface_descriptor& interface) {
  return interface.loaded != nullptr ? interface.loaded->schema() : interface.schema();
}

}  // namespace

void admin_service::audit(context& ctx, std::string_view method, const std::string& target) const {
  const auto& address = detail::context_access::request(ctx).caller_address();
  const auto* const peer_identity = ctx.peer_identity();
  // Use a copy of the logger, so that a log level above info does not suppress audit lines.
  const auto log = node_.shared->log->clone(node_.shared->log->name());
  if (log->level() != spdlog::level::off) log->set_level(spdlog::level::info);
  log->info("audit: {} called troupe.Admin.{}{}{} from {}",
            peer_identity != nullptr ? to_string(*peer_identity) : ctx.caller(), method,
            target.empty() ? "" : " for " + target,
            ctx.forwarded_by().empty() ? "" : " through gateway " + ctx.forwarded_by(),
            address != endpoint{} ? to_string(address) : "this node");
}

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

task<> admin_service::members(context&, MembersParams::Reader, MembersResults::Builder results) {
  const auto report = co_await await_callback<membership::gossip_actor::report>(
      [this](auto on_result) { node_.gossip().inspect(std::move(on_result)); });
  auto list = results.initMembers(static_cast<capnp::uint>(report.members.size()));
  const auto now = runtime::now();
  for (capnp::uint i = 0; i < list.size(); ++i) write_member(list[i], report.members[i], report.members, now);
  for (auto member : list)
    if (member.getId() == node_.shared->self.node().value)
      for (auto unready : member.getUnreadyServices())
        unready.setReason(node_.health.get(unready.getName().cStr()).status.reason);
  auto seeds = results.initSeeds(static_cast<capnp::uint>(report.seed_failures.size()));
  capnp::uint index = 0;
  for (const auto& [address, failure] : report.seed_failures) {
    auto builder = seeds[index++];
    builder.setAddress(to_string(address));
    builder.setError(failure.message);
  }
}

task<> admin_service::services(context& ctx, ServicesParams::Reader, ServicesResults::Builder results) {
  const auto reports = co_await await_callback<std::vector<server::server_actor::report>>(
      [this](auto on_result) { node_.server().inspect(std::move(on_result)); });
  // A direct caller without an identity has the cluster key, and therefore all of an operator's rights.
  const auto* const caller = ctx.peer_identity();
  const bool is_operator =
      caller != nullptr ? caller->kind == principal_kind::human_operator : ctx.forwarded_by().empty();
  const auto& hosted = reports.front().services;
  write_services(results.initServices(static_cast<capnp::uint>(hosted.size())), hosted,
                 is_operator ? store_error::shown : store_error::hidden);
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
  auto nodes = results.initNodes(static_cast<capnp::uint>(schemas.size()));
  for (capnp::uint i = 0; i < nodes.size(); ++i) nodes.setWithCaveats(i, schemas[i].getProto());
}

task<> admin_service::explain(context& ctx, ExplainParams::Reader params, ExplainResults::Builder results) {
  std::optional<method_id> method;
  if (params.getMethod() != admin::ANY_METHOD)
    method = method_id{params.getInterfaceId(), params.getMethod()};
  std::optional<std::uint64_t> key;
  if (params.getKeyed()) key = params.getKey();
  auto pending = await_callback<result<router::router_actor::service_view>>(
      [this, method, key, service = text_of(params.getService()),
       declared_policy = text_of(params.getDeclaredPolicy())](auto on_result) {
        node_.router().explain(service, method, key, declared_policy, std::move(on_result));
      });
  const auto explanation = co_await pending;
  if (!explanation) co_return ctx.fail(explanation.error());
  write_explanation(results.initExplanation(), *explanation, runtime::now());
}

task<> admin_service::explainCall(context& ctx, ExplainCallParams::Reader params,
                                  ExplainCallResults::Builder results) {
  auto pending =
      await_callback<result<router::recent_call>>([this, name = text_of(params.getCall())](auto on_result) {
        node_.router().find_call(name, std::move(on_result));
      });
  const auto call = co_await pending;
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
  const auto select_calls = [filter, limit](const router::recent_calls& history) {
    return history.list(filter, limit);
  };
  auto pending = await_callback<std::vector<router::recent_call>>([this, select_calls](auto on_result) {
    node_.router().list_calls(select_calls, std::move(on_result));
  });
  auto recent = co_await pending;
  std::ranges::reverse(recent);
  if (recent.size() > limit) recent.resize(limit);
  write_calls(results.initCalls(static_cast<capnp::uint>(recent.size())), recent);
}

task<> admin_service::trace(context& ctx, TraceParams::Reader params, TraceResults::Builder results) {
  const auto id = text_of(params.getId());
  const auto trace_id = rpc::trace_context::parse_id(id);
  if (!trace_id)
    co_return ctx.fail(code::invalid_argument,
                       "'" + id + "' is not a valid trace id; expected 32 hexadecimal digits");
  const auto select_calls = [trace_id](const router::recent_calls& history) {
    return history.find_by_trace(*trace_id);
  };
  auto pending = await_callback<std::vector<router::recent_call>>([this, select_calls](auto on_result) {
    node_.router().list_calls(select_calls, std::move(on_result));
  });
  const auto recent = co_await pending;
  write_calls(results.initCalls(static_cast<capnp::uint>(recent.size())), recent);
  const auto lines = node_.call_logs->find_by_trace(*trace_id);
  auto list = results.initLogLines(static_cast<capnp::uint>(lines.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) write_log_line(list[i], lines[i]);
}

void admin_service::write_calls(capnp::List<admin::RecentCall>::Builder list,
                                const std::vector<router::recent_call>& recent) const {
  const auto now = runtime::now();
  for (capnp::uint i = 0; i < list.size(); ++i) write_call(list[i], recent[i], node_.shared->self, now);
}

task<> admin_service::events(context&, EventsParams::Reader params, EventsResults::Builder results) {
  auto pending =
      await_callback<membership::gossip_actor::event_page>([this, after = params.getAfter()](auto on_result) {
        node_.gossip().history(after, std::move(on_result));
      });
  const auto history = co_await pending;
  auto list = results.initEvents(static_cast<capnp::uint>(history.events.size()));
  const auto now = runtime::now();
  for (capnp::uint i = 0; i < list.size(); ++i) write_event(list[i], history.events[i], now);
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
    auto pending = await_callback<membership::gossip_actor::event_page>(
        [this, last](auto on_result) { node_.gossip().history(last, std::move(on_result)); });
    const auto history = co_await pending;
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
  record_action("", "added seed nodes");
}

task<> admin_service::keyring(context&, KeyringParams::Reader, KeyringResults::Builder results) {
  const auto report = co_await await_callback<membership::keyring_manager::report>(
      [this](auto on_result) { node_.gossip().inspect_keyring(std::move(on_result)); });
  results.setEncrypted(!report.keys.empty());
  results.setFile(report.path);
  results.setError(report.write_error);
  auto list = results.initKeys(static_cast<capnp::uint>(report.keys.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& key = report.keys[i];
    list[i].setId(security::to_string(key.id));
    list[i].setState(std::string(security::to_string(key.state)));
    list[i].setPrimary(report.primary == key.id);
    list[i].setRetiredAt(key.retired_at);
  }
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
  auto pending = await_callback<result<std::string>>(
      [this, bytes = std::vector<std::byte>(first, first + command.size())](auto on_result) {
        node_.gossip().run_keyring_command(bytes, std::move(on_result));
      });
  const auto outcome = co_await pending;
  if (!outcome) co_return ctx.fail(outcome.error());
  results.setMessage(*outcome);
  record_action("", "changed the keyring");
}

task<> admin_service::connections(context&, ConnectionsParams::Reader, ConnectionsResults::Builder results) {
  auto snapshot = co_await await_callback<node_snapshot>(
      [this](auto on_result) { take_snapshot(node_, std::move(on_result)); });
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
  if (text_of(params.getService()) == descriptor().service)
    co_return ctx.fail(code::invalid_argument, "cannot inject a fault into " + text_of(params.getService()) +
                                                   ": that service is needed to clear the fault");
  const admission::injected_fault fault{.delay = fault_delay(params.getDelayMicros()),
                                        .reject_percent = params.getRejectPercent(),
                                        .fail_percent = params.getFailPercent()};
  auto pending =
      await_callback<result<void>>([this, fault, service = text_of(params.getService())](auto on_result) {
        node_.server().set_fault(service, fault, std::move(on_result));
      });
  const auto applied = co_await pending;
  if (!applied) co_return ctx.fail(applied.error());
  record_action(text_of(params.getService()), describe_fault(text_of(params.getService()), fault));
}

task<> admin_service::networkFault(context& ctx, NetworkFaultParams::Reader params,
                                   NetworkFaultResults::Builder results) {
  if (!check_faults_allowed(ctx, "networkFault")) co_return;
  const auto pattern = text_of(params.getFrom());
  const network_fault fault{fault_delay(params.getDelayMicros()), params.getDropPercent()};
  auto& engine = node_.shared->engine;
  if (fault == network_fault{}) {
    engine.post_to_each_loop([pattern](net::event_loop& loop) { loop.faults().clear(pattern); });
    co_return record_action("", "cleared a network fault");
  }
  auto report = co_await await_callback<membership::gossip_actor::report>(
      [this](auto on_result) { node_.gossip().inspect(std::move(on_result)); });
  std::erase_if(report.members, [&](const auto& member) {
    return member.name == node_.shared->name || !glob_matches(pattern, member.name);
  });
  if (report.members.empty())
    co_return ctx.fail(code::not_found, "node " + node_.shared->name +
                                            " knows no other member whose name matches '" + pattern +
                                            "'; list the members with troupe members");
  auto list = results.initMembers(static_cast<capnp::uint>(report.members.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    engine.post_to_each_loop([member = report.members[i], fault](net::event_loop& loop) {
      loop.faults().set(member.name, member.address, fault);
    });
    list.set(i, report.members[i].name);
  }
  record_action("", "injected a network fault");
}

task<> admin_service::drain(context& ctx, DrainParams::Reader params, DrainResults::Builder) {
  audit(ctx, "drain");
  record_action("", "requested a drain");
  node_.request_shutdown(ctx.caller() + " requested a drain: " + text_of(params.getReason()));
  co_return;
}

// --- Statistics ----------------------------------------------------------------------------------------

void admin_service::record_action(std::string target, std::string description) {
  const auto number = actions_.empty() ? 1 : actions_.back().number + 1;
  actions_.push_back({number, runtime::now(), std::move(target), std::move(description)});
  if (actions_.size() > max_actions) actions_.pop_front();
}

void admin_service::write_actions(admin::NodeStatus::Builder status) const {
  auto list = status.initActions(static_cast<capnp::uint>(actions_.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setNumber(actions_[i].number);
    list[i].setAgoMicros(to_micros(runtime::now() - actions_[i].time));
    list[i].setService(actions_[i].service);
    list[i].setDescription(actions_[i].description);
  }
}

void admin_service::write_services(capnp::List<admin::ServiceInfo>::Builder list,
                                   const std::vector<server::service_report>& hosted,
                                   store_error detail) const {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setName(hosted[i].name);
    list[i].setInterfaceId(hosted[i].interface_id);
    list[i].setPlacement(std::string(to_string(hosted[i].runs_on)));
    const auto group = node_.find_virtual_actors(hosted[i].name);
    list[i].setHasActors(group != nullptr);
    if (group) list[i].setStoreProblem(describe_health_problem(group->counters(), detail));
  }
}

task<> admin_service::status(context&, StatusParams::Reader, StatusResults::Builder results) {
  const auto snapshot = co_await await_callback<node_snapshot>(
      [this](auto on_result) { take_snapshot(node_, std::move(on_result)); });
  if (!resource_limits_) resource_limits_.emplace(os::usable_cores(), os::usable_memory());

  auto builder = results.initStatus();
  builder.setEpoch(node_.shared->self.epoch().value);
  builder.setUptimeMicros(to_micros(runtime::now() - node_.started()));
  builder.setCpuMicros(to_micros(os::cpu_time()));
  builder.setCores(static_cast<std::uint32_t>(resource_limits_->first));
  builder.setResidentBytes(os::resident_bytes());
  builder.setMemoryLimitBytes(resource_limits_->second);
  builder.setEventLoopLagMicros(to_micros(snapshot.gossip.loop_lag));
  write_certificates(builder, node_.certificates);
  write_actions(builder);
  const auto& hosted = snapshot.servers.front().services;
  write_services(builder.initServices(static_cast<capnp::uint>(hosted.size())), hosted, store_error::hidden);
  write_metrics(builder, build_metrics(snapshot, node_));
}

// --- Traffic policies ----------------------------------------------------------------------------------

task<> admin_service::trafficPolicies(context&, TrafficPoliciesParams::Reader params,
                                      TrafficPoliciesResults::Builder results) {
  auto pending = await_callback<std::vector<membership::policy_revision>>(
      [this, service = text_of(params.getService())](auto on_result) {
        node_.gossip().list_policies(service, std::move(on_result));
      });
  const auto revisions = co_await pending;
  auto list = results.initRevisions(static_cast<capnp::uint>(revisions.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) write_revision(list[i], revisions[i]);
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
  std::vector<membership::policy_revision> revisions;
  for (const auto change : params.getChanges()) {
    const auto name = text_of(change.getService());
    const auto table = parse_service_policy(name, wire::view_of(change.getText()), "the policy of " + name,
                                            unknown_keys::rejected);
    if (!table) co_return ctx.fail(table.error());
    revisions.push_back({name, change.getBaseVersion() + 1, runtime::wall_micros(), author, table->text});
  }
  auto pending = await_callback<result<void>>(
      [this, &revisions](auto on_result) { node_.gossip().add_policies(revisions, std::move(on_result)); });
  const auto added = co_await pending;
  if (!added) co_return ctx.fail(added.error());
  // Only this node records the change, so it appears once on the dashboard.
  for (const auto& revision : revisions)
    record_action(revision.service, "changed the traffic policy of " + revision.service + " to version " +
                                        std::to_string(revision.version));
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

// --- Virtual actors ------------------------------------------------------------------------------------

std::string admin_service::describe_health_problem(const virtual_actors::actor_totals& totals,
                                                   store_error detail) {
  if (totals.store_error.empty()) return totals.health_problem;
  if (detail == store_error::hidden) return totals.health_problem + "; the node's log has the store's error";
  return totals.health_problem + "; its last error was: " + totals.store_error;
}

task<> admin_service::actors(context& ctx, ActorsParams::Reader params, ActorsResults::Builder results) {
  audit(ctx, "actors");
  const std::function query = [interface = node_.interface_of(wire::view_of(params.getService())),
                               limit = params.getLimit()](activation_manager& manager) {
    return collect_activation_stats(manager, *interface, limit);
  };
  virtual_actors::activation_stats stats;
  const auto instances = require_group(node_, params.getService())->size();
  for (std::size_t instance = 0; instance < instances; ++instance) {
    const auto instance_stats = co_await query_instance(node_, params.getService(), instance, query);
    stats.merge(instance_stats, params.getLimit());
  }
  write_actors(results.initBusiest(static_cast<capnp::uint>(stats.busiest.size())), stats.busiest);
  write_actors(results.initLargest(static_cast<capnp::uint>(stats.largest.size())), stats.largest);
}

task<> admin_service::locate(context&, LocateParams::Reader params, LocateResults::Builder results) {
  const auto location = co_await locate_actor(node_, params.getService(), params.getKey());
  const auto age_of = [](std::uint64_t wall_micros) {
    return to_micros(runtime::wall_age(std::chrono::microseconds(wall_micros)));
  };
  auto builder = results.initActor();
  builder.setShard(location.shard);
  const auto totals = node_.find_virtual_actors(wire::view_of(params.getService()))->counters();
  builder.setError(describe_health_problem(totals, store_error::shown));
  builder.setOwner(location.owner);
  builder.setPreviousOwner(location.previous_owner);
  builder.setSinceMicros(age_of(location.owned_since));
  builder.setLive(location.is_live);
  builder.setBusyMicros(to_micros(location.turn_elapsed));
  builder.setQueuedCalls(static_cast<std::uint32_t>(location.queued_calls));
  builder.setVersion(location.version);
  builder.setBytes(location.bytes);
  builder.setSavedAgoMicros(age_of(location.record->saved_at));
  if (location.damage) builder.setDamage(location.damage->message);
}

task<> admin_service::inspect(context& ctx, InspectParams::Reader params, InspectResults::Builder results) {
  audit(ctx, "inspect");
  const auto location = co_await locate_actor(node_, params.getService(), params.getKey());
  if (location.damage) co_return ctx.fail(*location.damage);
  if (!location.state_schema || !location.record->state)
    co_return ctx.fail(code::not_found, wire::text_of(params.getService()) + " '" +
                                            wire::text_of(params.getKey()) + "' has no saved state");
  // The state can be megabytes in size, so convert it on the thread pool instead of the event loop.
  const auto json = co_await on_pool(
      [](const virtual_actors::actor_location& actor) {
        return reflection::to_json_text(
            actor.record->state.get().getAs<capnp::DynamicStruct>(*actor.state_schema));
      },
      location);
  if (!json) co_return ctx.fail(json.error());
  results.setJson(*json);
}

task<> admin_service::listActors(context& ctx, ListActorsParams::Reader params,
                                 ListActorsResults::Builder results) {
  audit(ctx, "listActors");
  const std::string cursor(wire::bytes_of(params.getCursor()));
  const auto page = co_await read_page(node_, params.getService(), virtual_actors::list_actors, cursor);
  results.setCursor(wire::data_of(page.cursor));
  auto list = results.initActors(static_cast<capnp::uint>(page.actors.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& [key, bytes, saved_at, damage] = page.actors[i];
    list[i].setKey(key);
    list[i].setBytes(bytes);
    if (saved_at != 0) list[i].setSavedAgoMicros(page.now - std::min(saved_at, page.now));
    if (damage) list[i].setDamage(damage->message);
  }
}

task<> admin_service::listPending(context& ctx, ListPendingParams::Reader params,
                                  ListPendingResults::Builder results) {
  audit(ctx, "listPending");
  virtual_actors::pending_query query{.is_dead_only = params.getDeadOnly(),
                                      .cursor = std::string(wire::bytes_of(params.getCursor()))};
  if (!params.getAllKeys()) query.only_key = wire::text_of(params.getKey());
  const auto page = co_await read_page(node_, params.getService(), virtual_actors::list_pending, query);
  results.setCursor(wire::data_of(page.cursor));
  auto list = results.initItems(static_cast<capnp::uint>(page.items.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& item = page.items[i];
    list[i].setKey(item.key);
    list[i].setReminder(item.reminder);
    list[i].setMessage(item.message);
    list[i].setTarget(item.target);
    list[i].setSender(item.sender);
    list[i].setDueInMicros(std::max(item.due, page.now) - page.now);
    list[i].setAttempts(item.retry.attempts);
    list[i].setDead(item.retry.is_dead);
    list[i].setLastError(item.retry.last_error);
  }
}

void send_wakeups(managed_node& node, node_id owner, const std::string& service,
                  std::vector<virtual_actors::wakeup> actors) {
  if (owner == node.shared->self.node()) {
    if (const auto group = node.find_virtual_actors(service)) group->wake(std::move(actors));
    return;
  }
  // The call is built without the generated stub, which cannot set `is_recorded`.
  const auto& interface = admin::AdminService::descriptor();
  const auto& method = *std::ranges::find(interface.methods, "wakeActors", &method_descriptor::name);
  auto outgoing = router::outgoing_call::make();
  outgoing->init({interface.service, method.interface_id, method.ordinal}, method.name);
  auto params = outgoing->params().initAs<admin::Admin::WakeActorsParams>();
  params.setService(service);
  auto list = params.initActors(static_cast<capnp::uint>(actors.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setKey(wire::data_of(actors[i].key));
    list[i].setShard(actors[i].shard);
    list[i].setDue(actors[i].due);
  }
  outgoing->spec.traits = method.traits;
  outgoing->spec.is_recorded = false;
  call<admin::Admin::WakeActorsResults>({std::move(outgoing), node.port})
      .to_node(owner)
      .then([](const auto&) {});
}

task<> admin_service::wakeActors(context& ctx, WakeActorsParams::Reader params, WakeActorsResults::Builder) {
  if (const auto* const peer = ctx.peer_identity(); peer != nullptr && peer->kind != principal_kind::node)
    co_return ctx.fail(code::permission_denied, "only a node may wake actors");
  const auto group = require_group(node_, params.getService());
  const auto& interface = *node_.interface_of(wire::view_of(params.getService()));
  std::vector<virtual_actors::wakeup> wakeups;
  for (const auto actor : params.getActors()) {
    if (!actor.hasKey() || actor.getKey().size() > actor_key::max_bytes) break;
    // A wrong shard would give the key a second activation.
    const std::string key(wire::bytes_of(actor.getKey()));
    const auto parsed =
        virtual_actors::parse_actor_key(interface, virtual_actors::format_actor_key(interface, key));
    if (parsed && parsed->second == actor.getShard())
      wakeups.push_back({parsed->first, parsed->second, actor.getDue()});
  }
  group->wake(std::move(wakeups));
}

task<> admin_service::topics(context& ctx, TopicsParams::Reader params, TopicsResults::Builder results) {
  audit(ctx, "topics");
  const std::string topic_service(virtual_actors::topic_interface().service);
  const std::function query = [limit = params.getLimit()](activation_manager& manager) {
    return virtual_actors::rank_topics(manager, limit);
  };
  virtual_actors::topic_ranking ranking;
  const auto instances = require_group(node_, topic_service)->size();
  for (std::size_t instance = 0; instance < instances; ++instance) {
    auto instance_ranking = co_await query_instance(node_, topic_service, instance, query);
    ranking.merge(std::move(instance_ranking), params.getLimit());
  }
  results.setTotal(ranking.total);
  auto list = results.initTopics(static_cast<capnp::uint>(ranking.topics.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) write_topic(list[i], ranking.topics[i]);
}

task<> admin_service::finish_actor_command(context& ctx, task<result<void>> command,
                                           capnp::Text::Reader target, const char* verb) {
  const auto outcome = co_await std::move(command);
  if (!outcome) co_return ctx.fail(outcome.error());
  record_action(wire::text_of(target), verb + (" an actor of " + wire::text_of(target)));
}

task<> admin_service::deactivateActor(context& ctx, DeactivateActorParams::Reader params,
                                      DeactivateActorResults::Builder) {
  audit(ctx, "deactivateActor", describe_target(params));
  return finish_actor_command(ctx, command_actor(node_, ctx, params, operator_command::kind::deactivate),
                              params.getService(), "deactivated");
}

task<> admin_service::deleteActor(context& ctx, DeleteActorParams::Reader params,
                                  DeleteActorResults::Builder) {
  audit(ctx, "deleteActor", describe_target(params));
  return finish_actor_command(ctx, command_actor(node_, ctx, params, operator_command::kind::delete_actor),
                              params.getService(), "deleted");
}

task<> admin_service::cancelPending(context& ctx, CancelPendingParams::Reader params,
                                    CancelPendingResults::Builder) {
  audit(ctx, "cancelPending", describe_target(params));
  return finish_actor_command(ctx, command_actor(node_, ctx, params, operator_command::kind::cancel),
                              params.getService(), "cancelled a reminder or message of");
}

task<> admin_service::retryPending(context& ctx, RetryPendingParams::Reader params,
                                   RetryPendingResults::Builder) {
  audit(ctx, "retryPending", describe_target(params));
  return finish_actor_command(ctx, command_actor(node_, ctx, params, operator_command::kind::retry),
                              params.getService(), "retried a reminder or message of");
}

}  // namespace troupe
