#include "server_monitor.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/admin.troupe.hpp>
#include <troupe/combinators.hpp>

#include "actors/clock.hpp"
#include "base/escape.hpp"
#include "base/glob.hpp"
#include "gateway/protobuf/wire_fields.hpp"
#include "http/port/executor.hpp"
#include "node/admin/managed_node.hpp"
#include "reflection_client.hpp"

namespace troupe::attach {

namespace {

constexpr duration check_interval = 1s;
/// How long a server may be unresponsive before its non-idempotent calls fail too.
constexpr duration lost_after = 30s;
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

task<> server_monitor::run(context& ctx) {
  try {
    for (;;) {
      (void)co_await when_any(channel_.wait_until_connected(), report_outage());
      (void)co_await when_any(channel_.wait_until_disconnected(), follow_connection(ctx));
    }
  } catch (const std::exception& failure) {
    node_.request_shutdown(std::string("cannot monitor the gRPC server: ") + failure.what());
  }
}

task<> server_monitor::report_outage() {
  // A server that only limits the age of its connections accepts a new one at once, and stays ready.
  for (duration delay = 50ms;; delay = 250ms) {
    co_await sleep(delay);
    if (process_ != nullptr && !process_->exit_reason().empty())
      node_.request_shutdown("the gRPC server " + process_->exit_reason());
    upstream_call call(channel_, health_check_path,
                       runtime::now() + check_interval);  // Only a call reveals the cause.
    co_await call.start();
    if (!call.was_sent())
      set_outage("cannot connect to the gRPC server at " + config_.address + ": " + call.status().message);
  }
}

void server_monitor::set_outage(const std::string& reason) {
  status_.update([&](server_status& status) { status.on_outage(reason); });
  // Once there are services, the node logs why they are not ready.
  if (!has_attached_ && std::exchange(logged_outage_, reason) != reason)
    node_.shared->log->info("waiting: {}", escape_log_entry(reason));
}

task<> server_monitor::follow_connection(context& ctx) {
  for (duration delay{0};; delay = check_interval) {
    co_await sleep(delay);
    const auto services = co_await load_schema(ctx);
    if (services) {
      has_attached_ = true;
      (void)co_await when_all(follow_health(*services), poll_load());
    }
    const auto reason =
        "cannot use the schema of the gRPC server at " + config_.address + ": " + services.error().message;
    set_outage(reason);
    if (is_transient(services.error().code)) continue;
    if (has_attached_)
      node_.shared->log->error("{}; restart the server or this node after correcting it",
                               escape_log_entry(reason));
    if (!has_attached_) node_.request_shutdown(reason);
    co_await std::suspend_always();
  }
}

// --- The schema ----------------------------------------------------------------------------------------

task<result<std::vector<std::string>>> server_monitor::load_schema(context& ctx) {
  std::optional<reflected_files> reflected;
  if (config_.protos.empty() && config_.descriptor_set.empty()) {
    auto fetched = co_await fetch_by_reflection(channel_, config_);
    if (fetched)
      reflected = *std::move(fetched);
    else if (is_transient(fetched.error().code) || config_.schemas.empty())
      co_return error{fetched.error().code,
                      "server reflection failed with " + fetched.error().describe() +
                          "; enable it, or pass the server's .proto files with --proto"};
  }
  const auto schema = co_await on_thread(read_server_schema, std::cref(config_), reflected);
  if (!schema) co_return schema.error();
  auto replicas = co_await fetch_replica_schemas(ctx, schema->services);
  const auto updated = co_await on_thread(&service_host::update, &host_, schema->protos, schema->services,
                                          std::move(replicas));
  if (!updated) co_return updated.error();
  co_return schema->services;
}

task<std::vector<reflection::interface_view>> server_monitor::fetch_replica_schemas(
    context& ctx, std::vector<std::string> services) {
  membership::gossip_actor::report cluster;
  for (;;) {
    cluster = co_await http::await_callback<membership::gossip_actor::report>(
        [this](auto on_result) { node_.gossip().inspect(on_result); });
    if (cluster.joined || runtime::now() - node_.started() > join_timeout) break;
    co_await sleep(20ms);
  }
  // The most recently started replicas are the most likely to have the longest history.
  std::ranges::sort(cluster.members, std::greater(),
                    [](const auto& member) { return member.id.epoch.value; });
  const auto admin = ctx.client<admin::Admin>();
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

task<> server_monitor::follow_health(std::vector<std::string> services) {
  for (;;) {
    (void)co_await when_any(check_health(services), watch_for_silence());
    co_await sleep(check_interval);
  }
}

task<> server_monitor::check_health(const std::vector<std::string>& services) {
  std::optional<health> whole_server;
  for (const auto& service : services) {
    auto verdict = health::unimplemented;
    if (whole_server != health::unimplemented) verdict = co_await ask_for_health(service);
    if (verdict == health::unimplemented) whole_server = verdict;
    if (verdict == health::unknown_service && !whole_server)
      whole_server = co_await ask_for_health(std::string());
    if (verdict == health::unknown_service) verdict = *whole_server;
    status_.update([&](server_status& status) { status.on_health(service, verdict); });
  }
  if (channel_.is_connected()) status_.update(&server_status::on_response);
}

// The call has no deadline, so that checks do not pile up in a busy server.
task<health> server_monitor::ask_for_health(std::string service) {
  upstream_call call(channel_, health_check_path, never);
  (void)co_await call.exchange(protobuf::message_with_string(1, service));
  co_return parse_health(call.status().code, call.message_text());
}

task<> server_monitor::watch_for_silence() {
  for (duration delay = check_interval / 2;; delay = check_interval) {
    co_await sleep(delay);
    (void)co_await when_any(channel_.probe(), report_silence());
    status_.update(&server_status::on_response);
  }
}

/// Returns if the server sends a message.
task<> server_monitor::report_silence() {
  const auto message_count = channel_.message_count();
  for (duration silence{0};; silence += config_.unresponsive_after) {
    co_await sleep(config_.unresponsive_after);
    if (channel_.message_count() != message_count) co_return;
    status_.update([&](server_status& status) {
      status.liveness = silence < lost_after ? liveness::unresponsive : liveness::lost;
    });
  }
}

// A stream would deliver a report only every 30 s, which is the servers' default minimum. The first one comes
// at once.
task<> server_monitor::poll_load() {
  for (duration delay{0};; delay = 2 * check_interval) {
    co_await sleep(delay);
    upstream_call call(channel_, "/xds.service.orca.v3.OpenRcaService/StreamCoreMetrics", never);
    co_await call.start();
    if (!call.was_sent()) continue;
    (void)call.write("", /*is_last=*/true);
    const bool has_report = co_await call.read();
    if (has_report) {
      status_.report_load(parse_orca_report(call.message_text()), runtime::now());
      continue;
    }
    co_await call.finish();
    if (!is_transient(call.status().code)) co_return;
  }
}

}  // namespace troupe::attach
