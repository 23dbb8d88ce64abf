// Keys that are told apart by the byte that fills them, rings of them, and the day of all tests.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "security/key.hpp"
#include "security/keyring.hpp"

namespace troupe::test {

constexpr std::uint64_t today = 1'800'000'000;  // seconds since 1970

inline security::key key_of(std::uint8_t fill) {
  std::array<std::uint8_t, security::key::bytes> secret;
  secret.fill(fill);
  return security::key(secret);
}

inline security::keyring ring_of(const std::vector<std::uint8_t>& fills) {
  security::keyring made;
  for (const auto fill : fills) REQUIRE(made.install(key_of(fill)));
  return made;
}

inline std::string id_of(std::uint8_t fill) { return to_string(key_of(fill).id()); }

}  // namespace troupe::test
