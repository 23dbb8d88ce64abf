// Tests for parsing and matching authorization rules.
#include "server/authorization/authorization_policy.hpp"

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "base/admin_services.hpp"

namespace troupe::security {

namespace {

authorization_policy policy_of(const authorization_rules& rules) {
  return authorization_policy::parse(rules).value();
}

const authorization_policy shop_policy =
    policy_of({.allow = {"shop.Payment.*: node:cart-* role:clerk", "shop.Payment.refund: role:clerk",
                         "shop.Report.*: client:bi"},
               .roles = {"clerk: client:ann client:b*"}});

bool may_call(const char* principal, const char* method, const char* annotations = "",
              const authorization_policy& policy = shop_policy) {
  return policy.policy_for(method, annotations).allows(principal);
}

}  // namespace

TEST_CASE("a method with rules allows only the listed principals and a method without rules allows all") {
  CHECK(may_call("node:cart-1", "shop.Payment.charge"));
  CHECK(may_call("client:bob", "shop.Payment.charge"));
  CHECK(may_call("client:bob", "shop.Payment.refund"));
  CHECK_FALSE(may_call("node:cart-1", "shop.Payment.refund"));
  CHECK_FALSE(may_call("node:stock-1", "shop.Payment.charge"));
  CHECK_FALSE(may_call("client:cart-1", "shop.Payment.charge"));
  CHECK_FALSE(may_call("anonymous", "shop.Payment.charge"));
  CHECK_FALSE(may_call("node:cart-1", "shop.Report.read"));
  CHECK(may_call("node:stock-1", "shop.Cart.get"));
  CHECK(may_call("anonymous", "shop.Cart.get"));
}

TEST_CASE("a rule may spell a method as a .proto file does") {
  const auto policy =
      policy_of({.allow = {"my_shop.Cart.delete_all: client:ann", "my_shop.Cart.Get*: client:ann"}});
  CHECK_FALSE(may_call("anonymous", "my_shop.Cart.deleteAll", "", policy));
  CHECK_FALSE(may_call("anonymous", "my_shop.Cart.getItem", "", policy));
  CHECK(may_call("anonymous", "my_shop.Cart.delete", "", policy));
}

TEST_CASE("an explanation names the rule and the location in its comment") {
  const auto policy = policy_of({.allow = {"shop.Report.*: client:bi  # cluster.toml:4"}});
  const auto report = policy.policy_for("shop.Report.read", "");
  CHECK(report.explain("node:x") ==
        "not listed in the allow rule 'shop.Report.*: client:bi' (cluster.toml:4)");
  CHECK(report.explain("client:bi") ==
        "listed in the allow rule 'shop.Report.*: client:bi' (cluster.toml:4)");
  CHECK(policy.policy_for("shop.Cart.get", "").explain("node:x") == "no rule restricts this method");
}

TEST_CASE("rules that match no method and roles without members are reported") {
  CHECK(shop_policy.unused_subjects({"shop.Payment.refund", "shop.Cart.get"}) ==
        std::vector<std::string>{"shop.Report.*"});
  CHECK(shop_policy.undefined_roles("role:clerk & role:boss node:*") == std::vector<std::string>{"boss"});
}

TEST_CASE("a rule for all methods applies to every service except the admin service") {
  const auto broad = policy_of(
      {.allow = {"*: node:*"}, .allow_override = {"*: node:*", "troupe.Admin.explain: client:ann"}});
  CHECK_FALSE(may_call("client:ann", "shop.Cart.get", "", broad));
  CHECK_FALSE(may_call("client:ann", "troupe.Extra.get", "", broad));
  CHECK_FALSE(may_call("node:cart-1", "troupe.Admin.drain", "operator:*", broad));
  CHECK(may_call("operator:eve", "troupe.Admin.drain", "operator:*", broad));
  CHECK(may_call("client:ann", "troupe.Admin.explain", "operator:*", broad));
  CHECK_FALSE(may_call("node:cart-1", "troupe.ActorAdmin.deleteActor", "operator:*", broad));
}

TEST_CASE("a rule for troupe.Admin also covers troupe.ActorAdmin, but not the other way round") {
  for (const std::string subject : {"troupe.Admin.*", "troupe.Admin.inspect", "troupe.ActorAdmin.*"}) {
    const auto policy = authorization_policy::parse({.allow = {subject + ": operator:ann"}}).value();
    CHECK(policy.policy_for("troupe.ActorAdmin.inspect", "operator:*").allows("operator:ann"));
    CHECK_FALSE(policy.policy_for("troupe.ActorAdmin.inspect", "operator:*").allows("operator:eve"));
    CHECK(policy.policy_for("troupe.Admin.drain", "operator:*").allows("operator:eve") ==
          (subject != "troupe.Admin.*"));
  }
}

TEST_CASE("all annotations and rules of a method must be satisfied") {
  CHECK_FALSE(may_call("node:cart-1", "shop.Payment.charge", "operator:*"));
  CHECK_FALSE(may_call("operator:ann", "shop.Payment.charge", "operator:*"));
  CHECK(may_call("client:ann", "shop.Cart.clear", "node:admin role:clerk"));
  CHECK(may_call("client:ann", "shop.Cart.clear", "role:clerk & client:a*"));
  CHECK_FALSE(may_call("client:bob", "shop.Cart.clear", "role:clerk & client:a*"));
}

TEST_CASE("an override replaces the annotations but not the allow rules") {
  const auto policy =
      policy_of({.allow = {"shop.*: client:a*"}, .allow_override = {"shop.Cart.clear: client:*"}});
  CHECK(may_call("client:ann", "shop.Cart.clear", "operator:*", policy));
  CHECK_FALSE(may_call("client:bob", "shop.Cart.clear", "operator:*", policy));
  CHECK_FALSE(may_call("client:ann", "shop.Cart.get", "operator:*", policy));
}

TEST_CASE("adding an allow or served_by rule never allows what was denied") {
  const std::vector<std::string> subjects = {"*", "shop.*", "shop.Cart.*", "shop.Cart.get", "troupe.Admin.*"},
                                 patterns = {"anonymous",         "node:*",     "node:a", "client:*",
                                             "client:a",          "operator:*", "user:*", "user:a",
                                             "claim:roles=admin", "role:staff"},
                                 principals = {
                                     "anonymous", "node:a",     "node:b", "client:a",
                                     "client:b",  "operator:a", "user:a", std::string(uncertified_caller)};
  const end_user plain_user("a");
  const auto admin_user = end_user("b").add_claim("roles", "admin");
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    const auto pick = [&](const std::vector<std::string>& choices) {
      return choices[random.below(static_cast<std::uint32_t>(choices.size()))];
    };
    const auto pick_list = [&] {
      return pick(patterns) + (random.below(2) == 0 ? " " + pick(patterns) : "");
    };
    const auto annotations = pick({"", pick_list(), pick_list() + " & " + pick_list()});
    authorization_rules rules{.roles = {"staff: client:b user:a"}};
    if (random.below(4) == 0) rules.allow_override = {pick(subjects) + ": " + pick_list()};
    for (int count = 0; count < 4; ++count) {
      const auto before = policy_of(rules);
      rules.allow.push_back(pick(subjects) + ": " + pick_list());
      rules.served_by.push_back(pick({"*", "shop.*", "shop.Cart"}) + ": " +
                                pick({"node:*", "node:a", "node:b"}));
      const auto after = policy_of(rules);
      for (const auto* node : {"node:a", "node:b"})
        REQUIRE(after.may_serve(node, "shop.Cart") <= before.may_serve(node, "shop.Cart"));
      for (const auto* method :
           {"shop.Cart.get", "shop.Cart.clear", "bank.Account.get", "troupe.Admin.drain"}) {
        const auto wide = before.policy_for(method, annotations),
                   narrow = after.policy_for(method, annotations);
        for (const auto& principal : principals)
          for (const auto* user : {&plain_user, &admin_user, static_cast<const end_user*>(nullptr)})
            REQUIRE(narrow.allows(principal, user) <= wide.allows(principal, user));
      }
    }
  }
}

TEST_CASE("a malformed annotation or an undefined role denies every principal") {
  CHECK_FALSE(may_call("client:ann", "shop.Cart.clear", "ann"));
  CHECK_FALSE(may_call("client:ann", "shop.Cart.clear", " "));
  CHECK_FALSE(may_call("client:ann", "shop.Cart.clear", "role:boss"));
}

TEST_CASE("a method that allows anonymous callers allows every principal") {
  for (const auto* principal : {"anonymous", "client:low", "node:cart-1"})
    CHECK(may_call(principal, "shop.Cart.get", "anonymous"));
  CHECK_FALSE(may_call("anonymous", "shop.Cart.get", "client:* operator:* node:*"));
}

TEST_CASE("a node may impersonate only the principals that a rule lists for it") {
  CHECK_FALSE(shop_policy.may_impersonate("node:gateway-1", "client:ann"));
  const auto policy = policy_of({.impersonate = {"node:gateway-*: client:*"}});
  CHECK(policy.may_impersonate("node:gateway-1", "client:ann"));
  CHECK_FALSE(policy.may_impersonate("node:gateway-1", "operator:ann"));
  CHECK_FALSE(policy.may_impersonate("client:gateway-1", "client:ann"));
}

TEST_CASE("a service with a served_by rule is served only by the nodes that it lists") {
  const auto policy =
      policy_of({.served_by = {"shop.*: node:shop-*", "shop.Payment: node:*-bank", "*Admin: node:x"}});
  CHECK(policy.may_serve("node:shop-bank", "shop.Payment"));
  CHECK_FALSE(policy.may_serve("node:shop-1", "shop.Payment"));
  CHECK_FALSE(policy.may_serve("node:bank", "shop.Cart"));
  CHECK(policy.may_serve("node:bank", "other.Service"));
  CHECK(policy.may_serve("node:bank", admin_service_name));
}

TEST_CASE("a served_by rule in the form of an allow rule still applies, and an unused one is reported") {
  const auto policy = policy_of({.served_by = {"shop.Cart.*: node:cart", "shop.Crat: node:cart"}});
  CHECK_FALSE(policy.may_serve("node:bank", "shop.Cart"));
  CHECK(policy.unused_service_subjects({"shop.Cart"}) == std::vector<std::string>{"shop.Crat"});
}

TEST_CASE("extra spaces are ignored and two definitions of a role are merged") {
  const auto policy = policy_of({.allow = {" shop.Cart.* :  role:clerk ", "shop.Payment.charge: client:eve"},
                                 .roles = {"clerk: client:ann", " clerk: client:bob"}});
  for (const auto* principal : {"client:ann", "client:bob"})
    CHECK(may_call(principal, "shop.Cart.get", "", policy));
  CHECK_FALSE(may_call("client:eve", "shop.Cart.get", "", policy));
  CHECK_FALSE(may_call("client:ann", "shop.Payment.charge", "", policy));
}

TEST_CASE("the error for an invalid rule describes the expected form") {
  const auto rejects = [](const authorization_rules& rules, const std::string& message) {
    const auto parsed = authorization_policy::parse(rules);
    REQUIRE_FALSE(parsed);
    CHECK_MESSAGE(parsed.error().message.find(message) != std::string::npos, parsed.error().message);
  };
  rejects({.allow = {"shop.Payment"}}, "invalid allow rule 'shop.Payment': write 'SUBJECT: PRINCIPAL ...'");
  rejects({.allow = {"shop.Payment.*: cart-1"}}, "'cart-1' is not a principal");
  rejects({.allow = {"shop.Payment.*: "}}, "the list of principals is empty");
  rejects({.allow = {"shop.Payment.*: role:clerk"}}, "role 'clerk' is not defined");
  rejects({.allow = {"shop.Payment: node:cart-1"}}, "the text before the colon cannot match a method");
  rejects({.allow = {"shop.A.* shop.B.*: node:cart-1"}}, "the text before the colon cannot match a method");
  rejects({.roles = {"clerk: client:ann", "boss: role:clerk"}}, "a role cannot contain another role");
  rejects({.impersonate = {"client:web: client:*"}}, "write node:NAME, then the clients and operators");
  rejects({.impersonate = {"node:gateway: node:*"}}, "write node:NAME, then the clients and operators");
  rejects({.impersonate = {"node:gateway: anonymous"}}, "write node:NAME, then the clients and operators");
  rejects({.served_by = {"shop.Payment: client:web"}}, "the nodes that may serve it");
  CHECK(authorization_policy::check_annotation("node:cart-* role:clerk anonymous"));
  for (const auto* invalid : {"clerk", "", "client:a\"b", "client:a & client:b"})
    CHECK_FALSE(authorization_policy::check_annotation(invalid));
}

}  // namespace troupe::security
