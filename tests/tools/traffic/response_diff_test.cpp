// Where two answers differ.
#include "traffic/response_diff.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "reflection/vault.hpp"

namespace {

std::string between_owners(const std::string& was, const std::string& is,
                           const std::vector<std::string>& ignored = {}) {
  const vault::params before("{\"owner\": " + was + "}"), now("{\"owner\": " + is + "}");
  std::string text;
  for (const auto& each :
       troupe::traffic::diff_responses(before.filled.asReader(), now.filled.asReader(), ignored))
    text += each.path + ": " + each.was + " -> " + each.is + ";";
  return text;
}

}  // namespace

TEST_CASE("a difference is told by its path, once") {
  CHECK(between_owners(R"({"heirs": [[{}, {}]]})", R"({"heirs": [[{"name": "a"}, {"name": "b"}]]})") ==
        R"(owner.heirs.name: "" -> "a";)");
  CHECK(between_owners("{}", R"({"heirs": [[]], "word": "hush"})") ==
        "owner: unproven -> word;owner.heirs: a list of 0 -> a list of 1;");
}

TEST_CASE("secrets, ignored fields and defaults that are spelled out are no differences") {
  CHECK(between_owners("{}", R"({"pin": 1, "name": "", "heirs": [], "agent": {"content": {}}})").empty());
  CHECK(between_owners("{}", R"({"agent": {"content": {"name": "a"}}})", {"owner.agent"}).empty());
}
