#include "server_monitor.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/admin.troupe.hpp>
#include <troupe/combinators.hpp>

#include "base/escape.hpp"
#include "base/glob.hpp"
#include "gateway/protobuf/wire_fields.hpp"
#include "http/port/port_state.hpp"
#include "node/admin/managed_node.hpp"
#include "reflection_client.hpp"
#include "runtime/clock.hpp"

namespace troupe::attach {

namespace {

constexpr duration check_interval = 1s;
/// A server may never answer one check, for example one that arrived while it was starting.
constexpr duration check_lost_after = 30s;
constexpr duration reconnect_delay = 100ms;
/// How long a new node waits for its seeds, to give its methods the ordinals that other replicas use.
constexpr duration join_timeout = 3s;
constexpr std::size_t max_replicas_asked = 8;
constexpr const char* health_check_path = "/grpc.health.v1.Health/Check";

struct server_schema {
  idl::proto_set protos;
  std::vector<std::string> services;
};

/// Uses the files in `config` if there is no `reflected` schema.
result<server_schema> read_server_schema(const options& config,
                                         const std::optional<reflected_files>& reflected) {
  auto protos =
      reflected ? idl::load_descriptors(reflected->descriptors, reflected->services) : read_protos(config);
  if (!protos) return protos.error();
  auto services = reflected ? reflected->services : selected_services(*protos, config);
  for (const auto& pattern : config.services)
    if (std::ranges::none_of(services, [&](const auto& name) { return glob_matches(pattern, name); }))
      return error{code::not_found,
                   "no service matches '" + pattern + "'; give --services full names, such as shop.Catalog"};
  if (services.empty())
    return error{code::not_found, "it has no service; pass the file that declares one with --proto"};
  return server_schema{*std::move(protos), std::move(services)};
}

bool is_transient(code status) {
  return status == code::unavailable || status == code::deadline_exceeded || status == code::cancelled ||
         status == code::resource_exhausted;
}

}  // namespace

// --- The connection ------------------------------------------------------------------------------------

task<> server_monitor::run() {
  try {
    (void)co_await when_any(follow_server(), tick(), poll_load());
  } catch (const std::exception& failure) {
    node_.request_shutdown(std::string("cannot monitor the gRPC server: ") + failure.what());
  }
}

task<> server_monitor::tick() {
  for (std::string logged_problem;;) {
    co_await sleep(std::min(check_interval / 2, config_.unresponsive_after));
    server_.check_connections(runtime::now());
    // Once there are services, the node logs why they are not ready.
    if (const auto problem = server_.status.problem_of("");
        !has_attached_ && std::exchange(logged_problem, problem) != problem)
      node_.shared->log->info("waiting: {}", escape_log_entry(problem));
  }
}

task<> server_monitor::follow_server() {
  for (;;) {
    if (!server_.is_connected()) co_await server_.resolve();
    const auto session = co_await server_.connect();
    is_listening_ = server_.is_connected();
    if (!session && !has_attached_) server_.status.on_gone(session.error().message);
    if (!session && process_ != nullptr && !process_->exit_reason().empty())
      node_.request_shutdown("the gRPC server " + process_->exit_reason());
    if (session && schema_generation_ != server_.generation() && !node_.stopped()) co_await update_schema();
    if (session) (void)co_await when_any(wait_until_gone(), check_health(), sleep(check_lost_after));
    co_await sleep(reconnect_delay);
    (void)co_await when_any(wait_until_disconnected(), sleep(check_interval - reconnect_delay));
  }
}

task<> server_monitor::wait_until_disconnected() {
  while (server_.is_connected()) co_await server_.changed.wait();
}

task<> server_monitor::wait_until_gone() {
  while (server_.status.current_phase() != server_status::phase::gone) co_await server_.changed.wait();
}

// --- The schema ----------------------------------------------------------------------------------------

// After a GOAWAY, the services stay ready meanwhile, because the server is most likely the same.
task<> server_monitor::update_schema() {
  const auto generation = server_.generation();
  auto services = co_await load_schema();
  const bool will_retry = !services && is_transient(services.error().code);
  if (!will_retry) schema_generation_ = generation;
  if (services) {
    services_ = *std::move(services);
    has_attached_ = true;
    if (server_.is_connected()) server_.status.on_attached();
    co_return;
  }
  const auto reason =
      "cannot use the schema of the gRPC server at " + config_.address + ": " + services.error().message;
  if (!will_retry || server_.status.current_phase() == server_status::phase::gone)
    server_.status.on_gone(reason);
  server_.changed.notify();
  if (will_retry) co_return;
  if (!has_attached_) co_return node_.request_shutdown(reason);
  node_.shared->log->error("{}; restart the server or this node after correcting it",
                           escape_log_entry(reason));
}

task<result<std::vector<std::string>>> server_monitor::load_schema() {
  std::optional<reflected_files> reflected;
  if (config_.protos.empty() && config_.descriptor_set.empty()) {
    auto fetched = co_await fetch_by_reflection(server_, config_);
    if (fetched)
      reflected = *std::move(fetched);
    else if (is_transient(fetched.error().code) || config_.schemas.empty())
      co_return error{fetched.error().code,
                      "server reflection failed with " + fetched.error().describe() +
                          "; enable it, or pass the server's .proto files with --proto"};
  }
  const auto schema = co_await on_thread(read_server_schema, std::cref(config_), reflected);
  if (!schema) co_return schema.error();
  auto replicas = co_await fetch_replica_schemas(schema->services);
  const auto updated = co_await on_thread(&service_host::update, &host_, schema->protos, schema->services,
                                          std::move(replicas));
  // Here the code means that the node's registration is too large, so a retry would not help.
  if (!updated && updated.error().code == code::resource_exhausted)
    co_return error{code::failed_precondition, updated.error().message};
  if (!updated) co_return updated.error();
  co_return schema->services;
}

task<std::vector<reflection::interface_view>> server_monitor::fetch_replica_schemas(
    std::vector<std::string> services) {
  membership::gossip_actor::report cluster;
  for (;;) {
    cluster = co_await http::inspect_membership(node_);
    if (cluster.joined || runtime::now() - node_.started() > join_timeout) break;
    co_await sleep(20ms);
  }
  // The most recently started replicas are the most likely to have the longest history.
  std::ranges::sort(cluster.members, std::greater(),
                    [](const auto& member) { return member.id.epoch.value; });
  const client<admin::Admin> admin(node_.port);
  std::vector<std::string> asked;
  std::vector<outcome_call<admin::Admin::DescribeResults>> calls;
  for (const auto& member : cluster.members)
    for (const auto& entry : member.registration.services)
      if (member.state == membership::state::alive && member.name != node_.shared->name &&
          std::ranges::count(services, entry.name) > 0 &&
          std::ranges::count(asked, entry.name) < static_cast<std::ptrdiff_t>(max_replicas_asked))
        calls.push_back(
            admin.describe(asked.emplace_back(entry.name)).to_node(member.id.node).timeout(1s).result());
  const auto replies = co_await when_all(std::move(calls));
  std::vector<reflection::interface_view> schemas;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (!replies[i]) continue;
    auto view =
        reflection::interface_view::load(asked[i], replies[i]->getInterfaceId(), replies[i]->getNodes());
    if (view) schemas.push_back(*std::move(view));
  }
  co_return schemas;
}

// --- Health and load -----------------------------------------------------------------------------------

// The calls have no deadline, because a busy server that misses one is not unhealthy.
task<> server_monitor::check_health() {
  call_result check;
  std::string response;
  for (const auto& service : services_) {
    for (std::string name = service; check.status.code != code::unimplemented; name.clear()) {
      grpc_call call(server_, health_check_path);
      response = co_await call.exchange(protobuf::message_with_string(1, name));
      check = call.outcome();
      if (config_.ignore_health && check.outcome == rpc::attempt_outcome::responded)
        check.status.code = code::unimplemented;
      if (name.empty() || !is_unknown_service(check, response)) break;
    }
    server_.status.on_health(service, check, response);
    server_.changed.notify();
  }
}

// A stream would deliver a report only every 30 s, which is the servers' default minimum. The first one comes
// at once.
task<> server_monitor::poll_load() {
  for (std::uint64_t generation_without_orca = 0;;) {
    while (!server_.is_connected() || server_.generation() == generation_without_orca)
      co_await server_.changed.wait();
    {
      grpc_call call(server_, "/xds.service.orca.v3.OpenRcaService/StreamCoreMetrics");
      const auto report = co_await call.exchange("", /*waits_for_end=*/false);
      server_.report_load(parse_orca_report(report));
      if (report.empty() && !call.stream().is_open() && !is_transient(call.outcome().status.code))
        generation_without_orca = server_.generation();
    }
    co_await sleep(2 * check_interval);
  }
}

}  // namespace troupe::attach
