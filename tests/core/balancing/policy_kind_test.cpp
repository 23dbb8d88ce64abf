// Tests for the policy names that options and the command line accept.
#include "balancing/policy_kind.hpp"

#include <set>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <troupe/balancing/policy.hpp>

#include "support/policy_kinds.hpp"

using namespace troupe;
using namespace troupe::balancing;

TEST_CASE("every built-in policy has a unique name that parses back to it") {
  std::set<std::string_view> names;
  for (const auto kind : policy_kinds()) {
    const auto parsed = parse_policy_kind(to_string(kind));
    REQUIRE(parsed);
    CHECK(*parsed == kind);
    CHECK(make_policy(kind)->name() == to_string(kind));
    names.insert(to_string(kind));
  }
  CHECK(names.size() == policy_names.size());
  const auto unknown = parse_policy_kind("fastest");
  REQUIRE_FALSE(unknown);
  for (const auto name : names) CHECK(unknown.error().message.find(name) != std::string::npos);
}
