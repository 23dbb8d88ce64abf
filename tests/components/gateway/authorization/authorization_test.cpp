// End-to-end authorization tests. Every principal calls every method over every transport, and each result is
// compared with a simple reference implementation.
#include <algorithm>
#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <troupe/actor_admin.troupe.hpp>
#include <troupe/admin.troupe.hpp>

#include "components/gateway/authorization/authorization_fixture.hpp"
#include "core/node/raw_peer_fixture.hpp"
#include "core/node/test_pki.hpp"
#include "guard.troupe.hpp"
#include "server/incoming_request.hpp"
#include "support/raw_http.hpp"

namespace troupe::authorization_test {

const std::vector<std::string> certified_principals = {"node:peer", "node:other", "client:clerk",
                                                       "client:low", "operator:ann"};
const std::vector<std::string> gateway_principals = {"anonymous", "client:clerk", "client:low",
                                                     "operator:ann"};

raw_http::response post_as(const node& gateway, const std::string& principal, const std::string& path) {
  const std::string params = path.starts_with("/guard.Box/") ? R"({"key": 0})" : "{}";
  if (principal == "anonymous") return raw_http::post(*gateway.gateway_address(), path, params);
  return raw_http::post(*gateway.gateway_address(), path, params,
                        {"Authorization: Bearer " + token_of(principal)});
}

raw_http::response get_as(const node& gateway, const std::string& principal, const std::string& path) {
  if (principal == "anonymous") return raw_http::get(*gateway.gateway_address(), path);
  return raw_http::get(*gateway.gateway_address(), path, {"Authorization: Bearer " + token_of(principal)});
}

void check_http(const node& gateway, const std::string& principal) {
  const int denied = principal == "anonymous" ? 401 : 403;
  for_each_method([&](const interface_descriptor& interface, const method_descriptor& method) {
    const auto response =
        post_as(gateway, principal, "/" + std::string(interface.service) + "/" + std::string(method.name));
    INFO(principal, " calls ", method.name, " by HTTP at ", gateway.name(), ": ", response.body);
    CHECK(response.status == (expected_code(principal, method.name) == code::ok ? 200 : denied));
    if (response.status == 200 && method.name != "stream")
      CHECK(response.body.find(R"("principal":")" + principal + R"(","forwardedBy":")" + gateway.name()) !=
            std::string::npos);
  });
  if (principal == "client:clerk")
    for (const std::string params : {"", "{}"}) {
      const auto response = raw_http::post(*gateway.gateway_address(), "/guard.Box/restricted", params,
                                           {"Authorization: Bearer " + token_of(principal)});
      CHECK_MESSAGE(response.status == 400, "a request without a key does not reach the actor 0");
      CHECK(response.body.find("the actor key is missing; set the parameter 'key'") != std::string::npos);
    }
  for (const std::string method :
       {"node", "members", "connections", "calls", "explainCall", "trace", "status", "actors", "locate",
        "inspect", "listPending", "topics", "trafficPolicies"}) {
    const auto response = get_as(gateway, principal, "/api/" + method + "?node=server");
    CHECK_MESSAGE((response.status != denied) == is_allowed(principal, method), principal, " reads ", method);
  }
  CHECK((post_as(gateway, principal, "/api/applyTrafficPolicies?node=server").status != denied) ==
        is_allowed(principal, "applyTrafficPolicies"));
}

TEST_CASE("authorization over direct connections matches the reference for every principal and method") {
  cluster nodes;
  nodes.host_services();
  for (const auto& principal : certified_principals) {
    raw_link link(nodes, principal);
    for_each_method([&](const interface_descriptor& interface, const method_descriptor& method) {
      CHECK_MESSAGE(
          link.code_of(link.send(address_of(interface, method))) == expected_code(principal, method.name),
          principal, " calls ", method.name);
    });
    for (const auto* admin : {&admin::ActorAdminService::descriptor(), &admin::AdminService::descriptor()})
      for (const auto& method : admin->methods)
        CHECK_MESSAGE((link.code_of(link.send(address_of(*admin, method))) != code::permission_denied) ==
                          is_allowed(principal, std::string(method.name)),
                      principal, " calls ", admin->service, ".", method.name);
  }
  CHECK(nodes.has_logged("audit: spiffe://lab/operator/ann called troupe.Admin.drain from"));
  CHECK_FALSE(nodes.has_logged("do not apply"));
}

TEST_CASE("a local call is authorized as the node itself") {
  cluster nodes;
  nodes.host_services();
  const auto check = [](auto call, const char* method) {
    const auto reply = std::move(call).result().wait();
    CHECK_MESSAGE((reply ? code::ok : reply.error().code) == expected_code("node:server", method), method);
  };
  const auto local = nodes.server.client<guard::Vault>();
  check(local.inherited(), "inherited");
  check(local.inheritedWithRule(), "inheritedWithRule");
  check(local.byInterface(), "byInterface");
  check(local.byRole(), "byRole");
  check(local.byOption(), "byOption");
  check(local.forAnonymous(), "forAnonymous");
  check(local.stream(), "stream");
  check(nodes.server.client<guard::Box>().unrestricted(0), "unrestricted");
  check(nodes.server.client<guard::Box>().restricted(0), "restricted");
  check(nodes.server.client<admin::Admin>().members(), "members");
  check(nodes.server.client<admin::Admin>().drain("test"), "drain");
}

TEST_CASE("a denied call is reported as not executed, and a more lenient replica denies it too") {
  cluster nodes;
  nodes.host_services();
  auto options = nodes.options_of("other", lab::address_of(nodes.server));
  options.trust.roles = {"clerk: node:peer"};
  node lenient(options);
  lenient.host<vault>({}, nodes.gate);
  lenient.mark_ready();
  const auto caller = nodes.join("peer");
  const auto stub = caller->client<guard::Vault>();
  REQUIRE(lab::eventually([&] {
    const auto reply = stub.byRole().to_node(lenient.self().node).result().wait();
    return !reply && reply.error().message.find("of an older version") != std::string::npos;
  }));
  CHECK(lab::eventually([&] {
    const auto reply = stub.byRole().result().wait();
    REQUIRE_FALSE(reply);
    CHECK(reply.error().code == code::permission_denied);
    CHECK_FALSE(reply.error().may_have_executed);
    REQUIRE_FALSE(reply.error().attempts.empty());
    CHECK(reply.error().attempts.back().outcome.ends_with("not retried: the rejection is final"));
    return true;
  }));
}

TEST_CASE("authorization through a gateway matches the reference with and without certificates") {
  for (const bool certificates : {true, false}) {
    CAPTURE(certificates);
    cluster nodes(certificates);
    nodes.host_services();
    const auto remote = nodes.join("gateway");
    for (const node* gateway : {&nodes.server, remote.get()})
      for (const auto& principal : gateway_principals) check_http(*gateway, principal);
    CHECK(nodes.has_logged(
        "audit: spiffe://lab/operator/ann called troupe.Admin.applyTrafficPolicies through gateway gateway"));
    CHECK(nodes.has_logged("for guard.Vault.byOption, the allow_override rule"));
    CHECK(nodes.has_logged("the authorization rules of guard.Vault do not apply") == !certificates);
  }
}

TEST_CASE("only methods marked as anonymous can be called without valid credentials") {
  cluster nodes(false);
  nodes.host_services();
  auto options = nodes.options_of("gateway", lab::address_of(nodes.server));
  options.gateway.allow_anonymous = false;
  node gateway(options);
  gateway.mark_ready();
  REQUIRE(lab::eventually(
      [&] { return post_as(gateway, "anonymous", "/guard.Vault/forAnonymous").status == 200; }));
  for (const std::string principal : {"anonymous", "client:unknown"}) {
    const auto marked = post_as(gateway, principal, "/guard.Vault/forAnonymous");
    CHECK(marked.body.find(R"("principal":"anonymous")") != std::string::npos);
    const auto denial = post_as(gateway, principal, "/guard.Box/unrestricted");
    CHECK(denial.status == 401);
    for (const auto* path : {"/guard.Vault/byRole", "/guard.Vault/forAnonymou", "/guard.Vaul/x",
                             "/troupe.Admin/node", "/openapi.json", "/api/node"})
      CHECK_MESSAGE(post_as(gateway, principal, path).body == denial.body, path);
  }
  CHECK(post_as(gateway, "client:low", "/guard.Vault/forAnonymous").body.find("client:low") !=
        std::string::npos);

  for (const auto& method : guard::VaultService::descriptor().methods) {
    const auto status = post_as(gateway, "anonymous", "/guard.Vault/" + std::string(method.name)).status;
    CHECK_MESSAGE(status == (method.name == "forAnonymous" ? 200 : 401), method.name);
  }
}

TEST_CASE("an admin method for virtual actors fails at once if the node hosts none") {
  cluster nodes;
  nodes.host_services();
  const auto remote = nodes.join("gateway");
  const auto response = get_as(*remote, "operator:ann", "/api/locate");
  CHECK(response.status == 404);
  CHECK(response.body.find("node gateway hosts no virtual actors") != std::string::npos);
}

TEST_CASE("a denied call is not logged as an error or a warning") {
  cluster nodes;
  auto options = nodes.server_options();
  options.gateway.error_detail = error_detail_level::minimal;
  node server(options);
  server.host<vault>({}, nodes.gate);
  server.mark_ready();
  CHECK(post_as(server, "anonymous", "/guard.Vault/byRole").status == 401);
  CHECK(post_as(server, "client:low", "/guard.Vault/byRole").status == 403);
  (void)server.stop();
  CHECK_FALSE(nodes.has_logged("may not call"));
}

TEST_CASE("a rate limit counts each user of a gateway separately") {
  cluster nodes;
  nodes.server.host<vault>({.rate_limit = .001, .rate_limit_burst = 2}, nodes.gate);
  nodes.server.mark_ready();
  const auto status_for = [&](const std::string& principal) {
    return post_as(nodes.server, principal, "/guard.Vault/forAnonymous").status;
  };
  for (int i = 0; i < 40; ++i) CHECK(status_for("client:low") == (i < 2 ? 200 : 429));
  CHECK(status_for("client:clerk") == 200);
  CHECK(status_for("anonymous") == 200);
  raw_link low(nodes, "client:low");  // A client cannot escape its limit by calling as an anonymous caller.
  const auto& methods = guard::VaultService::descriptor().methods;
  const auto method = std::ranges::find(methods, "forAnonymous", &method_descriptor::name);
  const auto attempt = low.send(address_of(guard::VaultService::descriptor(), *method),
                                [](auto& request) { request.extension_fields().setOnBehalfOf("anonymous"); });
  CHECK(low.code_of(attempt) == code::resource_exhausted);
}

TEST_CASE("a gateway without an impersonate rule can forward only anonymous calls") {
  cluster nodes;
  nodes.host_services();
  const auto gateway = nodes.join("peer");
  check_http(*gateway, "anonymous");
  const auto response = post_as(*gateway, "client:clerk", "/guard.Vault/byRole");
  CHECK(response.status == 403);
  CHECK(response.body.find("node:peer may not call on behalf of client:clerk") != std::string::npos);
}

TEST_CASE("requests that arrive while a service starts or restarts are authorized like any other") {
  cluster nodes;
  std::map<std::string, raw_link> links;
  for (const auto& principal : certified_principals) links.try_emplace(principal, nodes, principal);
  const auto& interface = guard::VaultService::descriptor();
  const auto check_all = [&](bool is_running) {
    for (auto& entry : links)
      for (const auto& method : interface.methods) {
        const auto expected = expected_code(entry.first, method.name);
        const auto attempt = entry.second.send(address_of(interface, method));
        // While the service is being constructed, only denied requests get a response, so check only those.
        if (is_running || expected != code::ok)
          CHECK_MESSAGE(entry.second.code_of(attempt) == expected, entry.first, " calls ", method.name);
      }
  };
  const auto check_during_construction = [&](const std::function<void()>& start_construction) {
    nodes.gate->is_open = false;
    auto started = std::async(std::launch::async, start_construction);
    CHECK(lab::eventually([&] { return nodes.gate->has_waiter.load(); }));
    check_all(false);
    nodes.gate->is_open = true;
    started.get();
    REQUIRE(lab::eventually(
        [&] { return static_cast<bool>(nodes.server.client<guard::Vault>().byOption().result().wait()); }));
    check_all(true);
  };
  check_during_construction([&] { nodes.server.host<vault>({}, nodes.gate); });
  check_during_construction([&] { (void)nodes.server.client<guard::Vault>().restart().result().wait(); });
}

TEST_CASE("forged method addresses and identity claims do not change what a client may call") {
  cluster nodes;
  nodes.host_services();
  const auto seed = std::random_device()();
  INFO("seed ", seed);
  std::mt19937_64 random(seed);
  raw_link link(nodes, "client:low");
  const auto& interface = guard::VaultService::descriptor();
  for (int i = 0; i < 300; ++i) {
    const auto& method = interface.methods[random() % interface.methods.size()];
    const auto ordinal = static_cast<std::uint16_t>(100 + random() % 1000);
    // The server looks up a method by the sum of its interface ID and its ordinal. A forged ID and ordinal
    // that have the same sum as those of a real method must not reach that method.
    CHECK(link.code_of(link.send({interface.service, method.interface_id + method.ordinal - ordinal,
                                  ordinal})) == code::unimplemented);
    const auto claims_clerk = [](wire::test::forged_request& request) {
      request.extension_fields().setOnBehalfOf("client:clerk");
    };
    CHECK(link.code_of(link.send(address_of(interface, method), claims_clerk)) == code::permission_denied);
    CHECK(link.code_of(link.send(address_of(interface, method))) == expected_code("client:low", method.name));
  }
}

TEST_CASE("only a node can raise the criticality of a call or choose its shedding priority") {
  cluster nodes;
  nodes.host_services();
  const auto& interface = guard::VaultService::descriptor();
  const auto call_with = [&](raw_link& link, rpc::criticality criticality) {
    const auto attempt =
        link.send({interface.service, interface.id, 0}, [&](wire::test::forged_request& request) {
          request.header.criticality = static_cast<std::uint8_t>(criticality);
          request.header.shedding_priority = 255;
        });
    return link.reply_to(attempt).results.getAs<guard::zero_copy::Caller>();
  };
  raw_link client(nodes, "client:low"), member(nodes, "node:peer");
  CHECK(call_with(member, rpc::criticality::critical).getCriticality() == 2);
  CHECK(call_with(member, rpc::criticality::critical).getLevel() == 255);
  CHECK(call_with(client, rpc::criticality::critical).getCriticality() == 1);
  CHECK(call_with(client, rpc::criticality::sheddable).getCriticality() == 0);
  std::set<int> priorities;
  // The response bodies differ only in the shedding priority that the server assigned to each call.
  std::set<std::string> http_responses;
  for (int i = 0; i < 20; ++i) {
    priorities.insert(call_with(client, rpc::criticality::normal).getLevel());
    http_responses.insert(
        raw_http::post(*nodes.server.gateway_address(), "/guard.Vault/forAnonymous", "{}",
                       {"traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"})
            .body);
  }
  CHECK(priorities.size() > 5);
  CHECK(http_responses.size() > 5);
}

TEST_CASE(
    "a node that is not listed in served_by receives no calls, and cannot host the service if it has the "
    "same rule") {
  cluster nodes;
  nodes.host_services();
  const auto rogue = nodes.join("rogue");
  rogue->host<vault>({}, nodes.gate);
  auto options = nodes.options_of("peer", lab::address_of(*rogue));
  options.trust.served_by = {"guard.Vault: node:server", "troupe.Admn: node:server"};
  options.trust.allow = {"Admin.drain: operator:ann"};
  options.log = {.level = "warn", .sink = nodes.log};
  node caller(options);
  caller.mark_ready();
  CHECK(nodes.has_logged(
      "the 'allow' rule for Admin.drain matches no method of this node; did you mean troupe.Admin.drain?"));
  CHECK(nodes.has_logged("the served_by rule for troupe.Admn matches no service"));
  REQUIRE(lab::eventually([&] { return nodes.has_logged("node rogue advertises guard.Vault"); }));
  REQUIRE(lab::eventually([&] {
    return static_cast<bool>(
        caller.client<guard::Vault>().byInterface().to_node(nodes.server.self().node).result().wait());
  }));
  CHECK(lab::known_replica_count(caller, "guard.Vault") == 1);
  CHECK_FALSE(
      caller.client<guard::Vault>().byInterface().to_node(rogue->self().node).timeout(200ms).result().wait());
  CHECK_THROWS_WITH(caller.host<vault>({}, nodes.gate),
                    doctest::Contains("node:peer may not serve guard.Vault"));
  options.trust.certificate.clear();
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("require certificates"), start_error);
}

}  // namespace troupe::authorization_test
