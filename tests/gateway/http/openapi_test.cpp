// What a gateway says of the services that there are.
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "gateway/http.hpp"

using namespace troupe;
using json = nlohmann::json;

namespace {

/// Every reference in it leads somewhere.
void check_references(const json& in, const json& document) {
  if (in.is_object() && in.contains("$ref"))
    CHECK_MESSAGE(document.contains(json::json_pointer(in.at("$ref").get<std::string>().substr(1))),
                  in.dump());
  if (in.is_structured())
    for (const auto& each : in) check_references(each, document);
}

}  // namespace

TEST_CASE("/openapi.json has every method that HTTP calls, with its types") {
  auto options = lab::options_of("described");
  options.gateway.listen = "127.0.0.1:0";
  node served(options);
  lab::host_bench(served, std::make_shared<lab::notes>());
  served.mark_ready();
  const auto document = json::parse(http::get(*served.gateway_address(), "/openapi.json").body);
  CHECK(document.at("openapi") == "3.1.0");
  const auto& paths = document.at("paths");
  CHECK(paths.at("/lab.Bench/echo").contains("get"));
  CHECK(paths.at("/lab.Bench/charge").contains("post"));
  CHECK(!paths.at("/lab.Bench/charge").contains("get"));
  CHECK(!paths.contains("/troupe.Admin/node"));
  const auto& types = document.at("components").at("schemas");
  CHECK(types.at("Facts").at("properties").at("remainingMicros").at("format") == "int64");
  CHECK(types.at("Tree").at("properties").at("child").at("$ref") == "#/components/schemas/Tree");
  check_references(document, document);
}
