// Tests for the per-request authorization check.
#include "server/authorization/authorizer.hpp"

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "base/admin_services.hpp"
#include "core/server/authorization/reference_authorization.hpp"

namespace troupe::security {

TEST_CASE(
    "the authorizer matches the reference for every combination of sender, claimed principal and method "
    "address") {
  const auto under_test = reference::make_authorizer();
  for (const auto& sender : reference::peers())
    for (const std::string claim :
         {"", "anonymous", "client:clerk", "client:low", "operator:ann", "node:other", "role:clerk",
          "client:*", "client:", "clerk", "client:clerk "})
      for (auto id = reference::base_id - 3; id <= reference::vault_id + 3; ++id)
        for (std::uint16_t ordinal = 0; ordinal < 6; ++ordinal)
          CHECK_MESSAGE(reference::actual(under_test, sender, claim, id, ordinal) ==
                            reference::expected(sender, claim, id, ordinal),
                        sender.principal, " for '", claim, "' at ", id, ".", ordinal);
}

/// Returns the rules of a replica whose two methods are either renamed, or imported with varying ordinals.
static authorizer random_replica(random_source& random, bool is_imported) {
  const std::vector<std::string> lists{"operator:*", "client:a node:*", "user:ann client:*",
                                       "anonymous",  "role:staff",      "claim:team=red"};
  const auto pick = [&](std::uint32_t count) -> const std::string& { return lists[random.below(count)]; };
  authorization_rules rules{.roles = {"staff: " + pick(3)}};
  if (random.below(4) == 0) rules.allow = {"a.B.*: " + pick(6)};
  if (random.below(6) == 0) rules.allow_override = {"a.B.put: " + pick(6)};
  const bool is_changed = random.below(2) == 0;
  std::vector<authorizer::method_declaration> methods{{7, 0, is_changed && !is_imported ? "read" : "get"},
                                                      {7, 1, "put"}};
  if (is_changed && is_imported) std::swap(methods[0].ordinal, methods[1].ordinal);
  for (auto& method : methods) {
    if (is_imported) method.imported_signature = method.name;
    if (random.below(2) == 0) method.annotations = pick(6);
  }
  return {std::make_shared<const authorization_policy>(authorization_policy::parse(rules).value()), "a.B",
          methods};
}

TEST_CASE("among random replicas, each allows exactly the calls that all of them would allow") {
  const auto ann = end_user("ann"), bob = end_user("bob").add_claim("team", "red");
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    std::vector<authorizer> replicas;
    for (auto count = 2 + random.below(3); count > 0; --count)
      replicas.push_back(random_replica(random, seed % 2 == 0));
    auto merged = replicas[random.below(2)];
    CHECK(merged.add_rules_of_replica(merged.announcement()).empty());
    for (const auto& other : replicas) merged.add_rules_of_replica(other.announcement());
    for (const std::string caller : {"", "node:n", "client:a", "client:b", "operator:o"})
      for (const auto* const user : std::vector<const end_user*>{nullptr, &ann, &bob})
        for (const std::size_t method : {0, 1}) {
          const peer sender{
              caller.empty() ? peer::authentication::shared_key : peer::authentication::certified, caller,
              true};
          const auto allows = [&](const authorizer& rules) {
            return static_cast<bool>(rules.authorize(rules.methods()[method], sender, "", user));
          };
          CHECK(allows(merged) == std::ranges::all_of(replicas, allows));
        }
  }
}

TEST_CASE("a default-constructed authorizer has no methods") { CHECK(authorizer().find(0, 0) == nullptr); }

TEST_CASE("an insecure node accepts restricted admin methods only from its own machine") {
  const authorizer admin(std::make_shared<const authorization_policy>(), admin_service_name,
                         {{1, 0, "members", ""}, {1, 1, "drain", "operator:*"}});
  const peer remote{peer::authentication::none};
  CHECK(admin.authorize(*admin.find(1, 0), remote, ""));
  CHECK_FALSE(admin.authorize(*admin.find(1, 1), remote, ""));
  CHECK_FALSE(admin.authorize(*admin.find(1, 1), remote, "operator:ann"));
  CHECK(admin.authorize(*admin.find(1, 1), {peer::authentication::shared_key}, ""));
}

TEST_CASE("a denial names the principal and either the rule or the missing option") {
  const auto under_test = reference::make_authorizer();
  const auto& method = *under_test.find(reference::vault_id, 1);
  const peer gateway{peer::authentication::certified, "node:gateway"};
  CHECK(under_test.authorize(method, gateway, "client:low").error().message ==
        "client:low may not call x.Vault.byOption: not listed in the allow_override rule 'x.Vault.byOption: "
        "role:clerk node:*'");
  CHECK(under_test.authorize(method, gateway, "operator:ann")
            .error()
            .message.starts_with(
                "node:gateway may not call on behalf of operator:ann; if it is a gateway, list it in "
                "the 'impersonate' option"));
}

}  // namespace troupe::security

namespace {

/// Decides calls to a method that has the annotation `allow`. The node "front" may call for some end users.
struct end_user_rules {
  explicit end_user_rules(std::string_view allow, std::string_view service = "x.Vault")
      : under_test(std::make_shared<const troupe::security::authorization_policy>(
                       troupe::security::authorization_policy::parse(
                           {.roles = {"staff: claim:https://x.example/team=ops-*"},
                            .impersonate = {"node:front: user:auth0|*"}})
                           .value()),
                   service, {{1, 0, "open", allow}}) {}

  bool allows(const troupe::security::peer& sender, const troupe::end_user* user,
              std::string_view on_behalf_of = {}) const {
    return static_cast<bool>(under_test.authorize(*under_test.find(1, 0), sender, on_behalf_of, user));
  }
  static troupe::security::peer certified(const char* name) {
    return {troupe::security::peer::authentication::certified, name};
  }

  troupe::security::authorizer under_test;
};

const troupe::security::peer key_holder{troupe::security::peer::authentication::shared_key};

}  // namespace

TEST_CASE("only a node that may impersonate an end user can call for that user") {
  const end_user_rules rules("");
  const troupe::end_user ann("auth0|ann"), other("google|ann");
  CHECK(rules.allows(rules.certified("node:front"), &ann));
  CHECK(rules.allows(rules.certified("node:front"), &ann, "user:auth0|ann"));
  CHECK(rules.allows(key_holder, &other));
  CHECK(!rules.allows(rules.certified("node:front"), &other));
  for (const auto* const sender : {"node:other", "client:front", "operator:front"})
    for (const auto* const on_behalf_of : {"", "anonymous", "user:auth0|ann"})
      CHECK(!rules.allows(rules.certified(sender), &ann, on_behalf_of));
  CHECK(!rules.allows(rules.certified("node:front"), nullptr, "user:auth0|ann"));
  CHECK(!rules.allows(rules.certified("node:front"), &ann, "user:auth0|bob"));
}

TEST_CASE("a user's subject and claims are data, never patterns or other principals") {
  const end_user_rules rules("user:ann@x.example role:staff client:web");
  const auto allows = [&](const troupe::end_user& user) {
    return rules.allows(key_holder, &user, user.principal_name());
  };
  CHECK(allows(troupe::end_user("ann@x.example")));
  CHECK(allows(troupe::end_user("bob").add_claim("https://x.example/team", "ops-1")));
  for (const auto* const subject : {"*", "client:web", "x client:web", "claim:https://x.example/team=ops-1"})
    CHECK(!allows(troupe::end_user(subject)));
  CHECK(!allows(troupe::end_user("bob").add_claim("https://x.example/team", "*").add_claim("*", "ops-1")));
}

TEST_CASE("rules that list users restrict a sender without a certificate unless they also list a node") {
  CHECK(!end_user_rules("user:*").allows(key_holder, nullptr));
  CHECK(!end_user_rules("user:* operator:*").allows(key_holder, nullptr));
  CHECK(!end_user_rules("user:* & node:*").allows(key_holder, nullptr));
  CHECK(end_user_rules("user:* node:batch").allows(key_holder, nullptr));
  CHECK(end_user_rules("operator:*").allows(key_holder, nullptr));
}

TEST_CASE("no rule opens the admin service to end users") {
  const troupe::end_user ann("auth0|ann");
  for (const auto* const allow : {"", "anonymous", "user:*"})
    CHECK(!end_user_rules(allow, "troupe.Admin").allows(key_holder, &ann, "user:auth0|ann"));
  const end_user_rules rules("user:*", "troupe.Admin");
  CHECK(!rules.allows(rules.certified("node:front"), &ann));
  CHECK(rules.allows(key_holder, nullptr));
}

TEST_CASE("malformed user and claim patterns are rejected") {
  using troupe::security::authorization_policy;
  for (const auto* const pattern : {"user:", "claim:", "claim:role", "claim:=admin", "claim:role="})
    CHECK_MESSAGE(!authorization_policy::check_annotation(pattern), pattern);
  CHECK(!authorization_policy::parse({.impersonate = {"node:front: claim:role=admin"}}));
}
