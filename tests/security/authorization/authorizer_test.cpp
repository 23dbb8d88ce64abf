// Tests for the per-request authorization check.
#include "security/authorization/authorizer.hpp"

#include <doctest/doctest.h>

#include "security/authorization/reference_authorization.hpp"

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
        "client:low may not call x.Vault.byOption: not listed in the allow rule 'x.Vault.byOption: "
        "role:clerk node:*'");
  CHECK(under_test.authorize(method, gateway, "operator:ann")
            .error()
            .message.starts_with(
                "node:gateway may not call on behalf of operator:ann; if it is a gateway, list it in "
                "the 'impersonate' option"));
}

}  // namespace troupe::security
