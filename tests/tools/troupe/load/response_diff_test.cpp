// Tests the field-by-field comparison of a recorded and a replayed response.
#include "load/response_diff.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "catalog.capnp.h"
#include "components/reflection/schema_helpers.hpp"
#include "components/reflection/vault.hpp"

namespace {

std::string diff_text(capnp::DynamicStruct::Reader recorded, capnp::DynamicStruct::Reader replayed,
                      const std::vector<std::string>& ignored = {}) {
  std::string text;
  for (const auto& diff : troupe::traffic::diff_responses(recorded, replayed, ignored))
    text += diff.path + ": " + diff.recorded + " -> " + diff.replayed + ";";
  return text;
}

std::string diff_stocks(const std::string& recorded_json, const std::string& replayed_json) {
  const auto view = described::load_interface<catalog::Inventory>("test.Inventory");
  const described::params recorded(*view.find("count"), recorded_json),
      replayed(*view.find("count"), replayed_json);
  return diff_text(recorded.builder.asReader(), replayed.builder.asReader());
}

std::string diff_owners(const std::string& recorded_json, const std::string& replayed_json,
                        const std::vector<std::string>& ignored = {}) {
  const vault::params recorded("{\"owner\": " + recorded_json + "}"),
      replayed("{\"owner\": " + replayed_json + "}");
  return diff_text(recorded.builder.asReader(), replayed.builder.asReader(), ignored);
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

TEST_CASE("maps are compared by key, and an absent value differs from zero") {
  CHECK(diff_stocks(R"({"parts": {"a": {"total": 1}, "b": {}}})",
                    R"({"parts": {"b": {}, "a": {"total": 2}}})") == "parts.total: 1 -> 2;");
  CHECK(diff_stocks(R"({"parts": {"a": {}}})", R"({"parts": {"b": {}}})") ==
        R"(parts: the key "a" -> no such key;)");
  CHECK(diff_stocks("{}", R"({"total": 0, "limit": 0})") == "limit: absent -> a value;");
}
