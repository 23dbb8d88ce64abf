#include <string>

#include <doctest/doctest.h>

#include "core/net/security/keys_fixture.hpp"
#include "net/security/keyring.hpp"

using namespace troupe;
using namespace troupe::test;

TEST_CASE("keyring commands take a key through the rotation steps install, use and retire") {
  security::keyring keys;
  REQUIRE(keys.install(key_of(1)));
  const auto run_command = [&](const std::string& command) {
    const auto outcome = security::apply_keyring_command(command, today, keys);
    return outcome ? *outcome : outcome.error().message;
  };
  CHECK(run_command("install " + key_of(2).to_text()) == "key " + id_of(2) + " is installed");
  CHECK(run_command("use " + id_of(2)) == "key " + id_of(2) + " is primary");
  CHECK(keys.primary()->id == key_of(2).id());
  CHECK(run_command("retire " + id_of(1)) == "key " + id_of(1) + " is retired");
  CHECK(keys.find(key_of(1).id())->secret.has_value());
  CHECK(run_command("retire " + id_of(1) + " compromised") == "key " + id_of(1) + " is forgotten");
  CHECK_FALSE(keys.find(key_of(1).id())->secret.has_value());
}

TEST_CASE("an invalid keyring command fails and leaves the keyring unchanged") {
  security::keyring keys;
  REQUIRE(keys.install(key_of(1)));
  const auto before = keys;
  for (const std::string command : {"", " ", "use", "use x", "use 3f9a01bc now", "retire 3f9a01bc softly",
                                    "install", "destroy 3f9a01bc", "USE 3f9a01bc"}) {
    CAPTURE(command);
    const auto outcome = security::apply_keyring_command(command, today, keys);
    REQUIRE_FALSE(outcome);
    CHECK(outcome.error().code == code::invalid_argument);
    CHECK(keys == before);
  }
  CHECK(security::apply_keyring_command("use 00000001", today, keys).error().code == code::not_found);
}
