// The authorization check of one request.
#include "security/authorization/authorizer.hpp"

#include <doctest/doctest.h>

#include "security/authorization/reference_authorization.hpp"

namespace troupe::security {

TEST_CASE("the authorizer agrees with the reference for every sender, claimed principal and nearby address") {
  const auto checked = reference::make_authorizer();
  for (const auto& sender : reference::peers())
    for (const std::string claim :
         {"", "anonymous", "client:clerk", "client:low", "operator:ann", "node:other", "role:clerk",
          "client:*", "client:", "clerk", "client:clerk "})
      for (auto id = reference::base_id - 3; id <= reference::vault_id + 3; ++id)
        for (std::uint16_t ordinal = 0; ordinal < 6; ++ordinal)
          CHECK_MESSAGE(reference::actual(checked, sender, claim, id, ordinal) ==
                            reference::expected(sender, claim, id, ordinal),
                        sender.principal, " for '", claim, "' at ", id, ".", ordinal);
}

TEST_CASE("a default authorizer knows no method") { CHECK(authorizer().find(0, 0) == nullptr); }

TEST_CASE("an insecure node accepts restricted admin methods only from its own machine") {
  const authorizer admin(std::make_shared<const authorization_policy>(), admin_service_name,
                         {{1, 0, "members", ""}, {1, 1, "drain", "operator:*"}});
  const peer remote{peer::authentication::none};
  CHECK(admin.authorize(*admin.find(1, 0), remote, ""));
  CHECK_FALSE(admin.authorize(*admin.find(1, 1), remote, ""));
  CHECK_FALSE(admin.authorize(*admin.find(1, 1), remote, "operator:ann"));
  CHECK(admin.authorize(*admin.find(1, 1), {peer::authentication::shared_key}, ""));
}

TEST_CASE("a denial names the principal, the method and the rule, or the option that is missing") {
  const auto checked = reference::make_authorizer();
  const auto& method = *checked.find(reference::vault_id, 1);
  const peer gateway{peer::authentication::certified, "node:gateway"};
  CHECK(checked.authorize(method, gateway, "client:low").error().message ==
        "client:low may not call x.Vault.byOption: not listed in the allow rule 'x.Vault.byOption: "
        "role:clerk node:*'");
  CHECK(checked.authorize(method, gateway, "operator:ann")
            .error()
            .message.starts_with(
                "node:gateway may not call on behalf of operator:ann; if it is a gateway, list it in "
                "the option impersonate"));
}

}  // namespace troupe::security
