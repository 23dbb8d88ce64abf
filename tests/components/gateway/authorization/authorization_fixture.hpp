// The services, the cluster and the reference rules that the end-to-end authorization tests use.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <troupe/virtual_actors.hpp>

#include "core/node/raw_peer_fixture.hpp"
#include "core/node/test_pki.hpp"
#include "guard.troupe.hpp"
#include "server/incoming_request.hpp"

namespace troupe::authorization_test {

/// The reference implementation. Returns true if `principal` may call `method`, given the annotations in
/// guard.capnp and the rules in `cluster::server_options`.
inline bool is_allowed(const std::string& principal, const std::string& method) {
  const auto has_prefix = [&](const char* prefix) { return principal.starts_with(prefix); };
  if (method == "inherited" || method == "byInterface") return has_prefix("client:") || has_prefix("node:");
  if (method == "inheritedWithRule" || method == "byRole") return has_prefix("client:clerk");
  if (method == "byOption") return has_prefix("operator:ann") || has_prefix("node:server");
  if (method == "stream" || method == "restricted")
    return has_prefix("client:clerk") || has_prefix("node:peer");
  if (method == "restart") return has_prefix("node:server");
  if (method == "wakeActors") return has_prefix("node:");
  if (method == "forAnonymous" || method == "unrestricted") return true;
  static const std::set<std::string> public_admin_methods = {
      "node",    "members", "services", "describe",        "explain",        "connections",  "events",
      "mayCall", "watch",   "status",   "trafficPolicies", "serviceOptions", "storedSchemas"};
  return public_admin_methods.contains(method) || has_prefix("operator:");
}

inline task<guard::Caller> describe_caller(context& ctx) {
  co_return {.principal = ctx.peer_identity() != nullptr ? short_name(*ctx.peer_identity()) : "",
             .forwarded_by = ctx.forwarded_by(),
             .criticality = static_cast<std::uint8_t>(ctx.criticality()),
             .level = troupe::detail::context_access::request(ctx).head.shedding_priority.value};
}

/// Lets a test block a service in its constructor.
struct construction_gate {
  std::atomic<bool> is_open{true};
  std::atomic<bool> has_waiter{false};
};

class vault final : public guard::VaultService {
 public:
  explicit vault(const std::shared_ptr<construction_gate>& gate) {
    gate->has_waiter = true;
    while (!gate->is_open) std::this_thread::sleep_for(1ms);
    gate->has_waiter = false;
  }
  task<guard::Caller> inherited(context& ctx) override { return describe_caller(ctx); }
  task<guard::Caller> inheritedWithRule(context& ctx) override { return describe_caller(ctx); }
  task<guard::Caller> byInterface(context& ctx) override { return describe_caller(ctx); }
  task<guard::Caller> byRole(context& ctx) override { return describe_caller(ctx); }
  task<guard::Caller> byOption(context& ctx) override { return describe_caller(ctx); }
  task<guard::Caller> forAnonymous(context& ctx) override { return describe_caller(ctx); }
  task<> stream(context&, sink<std::string>) override { co_return; }
  task<guard::Caller> restart(context&) override {
    throw restart_service("restart requested by the test");
    co_return {};
  }
};

class box final : public guard::BoxService {
 public:
  task<guard::Caller> unrestricted(context& ctx) override { return describe_caller(ctx); }
  task<guard::Caller> restricted(context& ctx) override { return describe_caller(ctx); }
};

/// Calls `visit` for each method of the two test services, except `restart`.
inline void for_each_method(
    const std::function<void(const interface_descriptor&, const method_descriptor&)>& visit) {
  for (const auto* interface : {&guard::VaultService::descriptor(), &guard::BoxService::descriptor()})
    for (const auto& method : interface->methods)
      if (method.name != "restart") visit(*interface, method);
}

inline code expected_code(const std::string& principal, std::string_view method) {
  if (is_allowed(principal, std::string(method))) return code::ok;
  return principal == "anonymous" ? code::unauthenticated : code::permission_denied;
}

inline std::string token_of(const std::string& principal) { return principal + "-0123456789abcdef"; }

/// Turns off the gateway's own restrictions, so that only the serving node's rules decide.
inline void open_gateway(gateway_options& options) {
  options.expose = options.admin_principals = {"*"};
  options.error_detail = error_detail_level::full;
}

/// A node named "server" that runs its own gateway. `join` adds further nodes.
struct cluster {
  explicit cluster(bool certificates = true) : has_certificates(certificates), server(server_options()) {}

  node_options options_of(const std::string& name, const std::string& seed) const {
    auto options = pki.options(name, has_certificates ? pki.issue(root, {"lab", "node", name}) : "", seed);
    std::string lines;
    for (const std::string principal : {"client:clerk", "client:low", "operator:ann"})
      lines += principal + " " + token_of(principal) + "\n";
    options.gateway = {
        .listen = "127.0.0.1:0", .tokens = temp_dir.write(name, lines).string(), .allow_anonymous = true};
    open_gateway(options.gateway);
    return options;
  }
  node_options server_options() const {
    auto options = options_of("server", "");
    options.trust.allow_override = {"guard.Vault.byOption: operator:ann node:server"};
    options.trust.roles = {"clerk: client:clerk"};
    if (has_certificates) options.trust.impersonate = {"node:gateway: client:* operator:*"};
    options.log = {.level = "warn", .sink = log};
    return options;
  }
  void host_services() {
    server.host<vault>({}, gate);
    host_virtual<box>(server, open_store("memory"));
    server.mark_ready();
    REQUIRE(lab::eventually(
        [&] { return static_cast<bool>(server.client<guard::Box>().unrestricted(0).result().wait()); }));
  }
  std::unique_ptr<node> join(const std::string& name) const {
    auto member = std::make_unique<node>(options_of(name, lab::address_of(server)));
    member->mark_ready();
    REQUIRE(lab::eventually(
        [&] { return static_cast<bool>(member->client<guard::Box>().unrestricted(0).result().wait()); }));
    return member;
  }
  bool has_logged(const std::string& text) const {
    const auto lines = log->last_formatted();
    return std::any_of(lines.begin(), lines.end(),
                       [&](const auto& line) { return line.find(text) != std::string::npos; });
  }

  const bool has_certificates;
  const test::test_pki pki;
  const scratch_directory temp_dir;
  const std::string root = test::make_root();
  const std::shared_ptr<construction_gate> gate = std::make_shared<construction_gate>();
  const std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> log =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);
  node server;
};

/// A connection to the cluster's server that authenticates with a certificate and sends hand-built requests.
class raw_link {
 public:
  raw_link(const cluster& target, const std::string& name)
      : identity_(principal_from_short_name("lab", name)),
        peer_(target.server.address(),
              security::read_credentials({target.pki.issue(target.root, identity_)}).value()) {
    const auto id = identity_.kind == "node" ? node_id_of("lab", identity_.name)
                                             : wire::observer_id_of("lab", identity_.name, &identity_);
    peer_.handshake({.cluster = "lab", .from = {id, {1}}, .name = identity_.name});
  }

  /// Sends a request, after applying `edit` to it, and returns its attempt ID.
  std::uint64_t send(const wire::method_address& address,
                     const std::function<void(wire::test::forged_request&)>& edit = {}) {
    wire::test::forged_request request(address, ++attempts_);
    if (edit) edit(request);
    peer_.send(request);
    return attempts_;
  }
  /// Waits for the first reply to `attempt` and returns it. The reply points into memory that this object
  /// owns.
  wire::reply reply_to(std::uint64_t attempt) {
    while (!replies_.contains(attempt)) {
      auto message = peer_.receive_message();
      REQUIRE(message);
      if (message->kind() == wire::frame_kind::reply)
        replies_.emplace(wire::read_reply(*message).value().attempt.value, std::move(message));
    }
    return wire::read_reply(*replies_.at(attempt)).value();
  }
  code code_of(std::uint64_t attempt) {
    const auto reply = reply_to(attempt);
    return reply.failed ? reply.failed->code : code::ok;
  }

 private:
  principal identity_;
  test::raw_peer peer_;
  std::uint64_t attempts_ = 0;
  std::map<std::uint64_t, wire::message_ptr> replies_;
};

inline wire::method_address address_of(const interface_descriptor& interface,
                                       const method_descriptor& method) {
  return {interface.service, method.interface_id, method.ordinal};
}

}  // namespace troupe::authorization_test
