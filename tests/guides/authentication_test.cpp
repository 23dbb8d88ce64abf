// Checks the claims in framework/docs/guides/authentication.md that need no gateway. For the others, see
// tests/components/gateway/end_user_test.cpp.
#include <functional>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "authentication_services.hpp"

namespace guides::authentication {

using troupe::testing::simulation;

/// Runs `test` with a stub for the call chain relay.First, relay.Second, bank.Account, on three nodes.
void with_chain(const std::function<void(simulation&, troupe::client<Account>)>& test) {
  const auto result = troupe::testing::simulate(1, [&](simulation& sim) {
    sim.options.trust.allow_override = {open_relays_rule};
    sim.options.inherited_metadata = {"baggage", "tenant"};
    sim.host<account_service>();
    sim.add("second", 1, [](troupe::node& node) { host_relay(node, "relay.Second", "bank.Account"); });
    sim.add("first", 1, [](troupe::node& node) { host_relay(node, "relay.First", "relay.Second"); });
    sim.check(sim.eventually([&] { return sim.has_converged(); }), "the cluster forms");
    test(sim, sim[0].client<Account>("relay.First"));
  });
  INFO(result);
  CHECK(result);
}

bool is_denied(const auto& reply) { return !reply && reply.error().code == troupe::code::permission_denied; }

TEST_CASE("authentication: the third service in a chain sees the end user") {
  with_chain([](simulation& sim, const troupe::client<Account>& account) {
    const auto ann = troupe::end_user("ann").add_claim("roles", "vip");
    const auto greeting = account.greet().as_user(ann).wait();
    sim.check(greeting == "Hello, ann!", "the subject and the claims arrive");
    const auto plain = account.inspect("roles", "").wait();
    sim.check(plain.subject.empty(), "a call without a user has none");
  });
}

TEST_CASE("authentication: rules match users and claims behind open services, without certificates") {
  with_chain([](simulation& sim, const troupe::client<Account>& account) {
    const auto anonymous = account.greet().result().wait();
    sim.check(is_denied(anonymous), "user:* denies a call without a user");
    sim.check(anonymous.error().message.find("no end user") != std::string::npos,
              "the error names the cause");
    auto user = troupe::end_user("ann").add_claim("roles", "vip").add_claim("name", "auditor");
    sim.check(is_denied(account.audit().result().wait()), "operator:* does not admit a relay");
    sim.check(is_denied(account.audit().as_user(user).result().wait()), "other claims do not match");
    sim.check(account.audit().as_user(user.add_claim("roles", "auditor")).result().wait(),
              "any value of a list matches");
  });
}

TEST_CASE("authentication: an invalid user fails the call before it is sent") {
  with_chain([](simulation& sim, const troupe::client<Account>& account) {
    for (const auto& user : {troupe::end_user(""), troupe::end_user("ann\nforged log line"),
                             troupe::end_user(std::string(256, 'a')),
                             troupe::end_user("ann").add_claim("large", std::string(17'000, 'x'))}) {
      const auto reply = account.greet().as_user(user).result().wait();
      sim.check(!reply && reply.error().code == troupe::code::invalid_argument, "the call fails");
      sim.check(reply.error().attempts.empty(), "it is not sent");
    }
  });
}

TEST_CASE("authentication: only the listed metadata is inherited, and the stub's own metadata wins") {
  with_chain([](simulation& sim, const troupe::client<Account>& account) {
    const auto received = [](const troupe::client<Account>& stub, const std::string& key) {
      return stub.inspect("", key).metadata(key, "outer").wait().metadata;
    };
    sim.check(received(account, "tenant") == "outer" && received(account, "baggage") == "outer",
              "listed keys");
    sim.check(received(account, "password").empty(), "other keys stay at the first service");
    sim.add("third", 1, [](troupe::node& node) {
      node.host<relay_service>({.name = "relay.Third"},
                               troupe::with_metadata(node.client<Account>(), "tenant", "inner"));
    });
    sim.check(sim.eventually([&] { return sim.has_converged(); }), "the node joins");
    sim.check(received(sim[0].client<Account>("relay.Third"), "tenant") == "inner", "the stub wins");
  });
}

TEST_CASE("authentication: a resumed stream keeps its user") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto entries = sim.host<account_service>(2).watch(0).as_user(troupe::end_user("ann")).wait();
    sim.check(entries.next().wait(), "the stream starts");
    sim.kill(sim[0].self().node == entries.replica() ? 0 : 1);
    for (int i = 0; i < 20; ++i) {
      const auto entry = entries.next().wait();
      sim.check(entry && entry->subject == "ann", "the other replica sees the user");
    }
  }));
}

}  // namespace guides::authentication
