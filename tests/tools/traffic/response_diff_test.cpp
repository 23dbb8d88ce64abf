// Tests the field-by-field comparison of a recorded and a replayed response.
#include "traffic/response_diff.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "reflection/vault.hpp"

namespace {

std::string diff_owners(const std::string& recorded_json, const std::string& replayed_json,
                        const std::vector<std::string>& ignored = {}) {
  const vault::params recorded("{\"owner\": " + recorded_json + "}"),
      replayed("{\"owner\": " + replayed_json + "}");
  std::string text;
  for (const auto& diff :
       troupe::traffic::diff_responses(recorded.builder.asReader(), replayed.builder.asReader(), ignored))
    text += diff.path + ": " + diff.recorded + " -> " + diff.replayed + ";";
  return text;
}

}  // namespace

TEST_CASE("a difference is reported once per field path") {
  CHECK(diff_owners(R"({"heirs": [[{}, {}]]})", R"({"heirs": [[{"name": "a"}, {"name": "b"}]]})") ==
        R"(owner.heirs.name: "" -> "a";)");
  CHECK(diff_owners("{}", R"({"heirs": [[]], "word": "hush"})") ==
        "owner: unproven -> word;owner.heirs: a list of 0 -> a list of 1;");
}

TEST_CASE("secret fields and ignored fields and explicit defaults are not reported as differences") {
  CHECK(diff_owners("{}", R"({"pin": 1, "name": "", "heirs": [], "agent": {"content": {}}})").empty());
  CHECK(diff_owners("{}", R"({"agent": {"content": {"name": "a"}}})", {"owner.agent"}).empty());
}
