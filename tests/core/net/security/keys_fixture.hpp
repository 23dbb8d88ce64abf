// Deterministic keys and keyrings for tests. Each key consists of one repeated byte, which identifies it.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "net/security/key.hpp"
#include "net/security/keyring.hpp"

namespace troupe::test {

constexpr std::uint64_t today = 1'800'000'000;  // Unix time in seconds.

inline security::key key_of(std::uint8_t fill) {
  std::array<std::uint8_t, security::key::bytes> secret;
  secret.fill(fill);
  return security::key(secret);
}

inline security::keyring keyring_of(const std::vector<std::uint8_t>& fills) {
  security::keyring keys;
  for (const auto fill : fills) REQUIRE(keys.install(key_of(fill)));
  return keys;
}

inline std::string id_of(std::uint8_t fill) { return to_string(key_of(fill).id()); }

}  // namespace troupe::test
