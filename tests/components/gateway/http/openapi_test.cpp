// Tests that a gateway serves its OpenAPI document. The content is tested in
// tests/components/gateway/openapi.
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include <doctest/doctest.h>

#include "core/api/lab.hpp"
#include "support/raw_http.hpp"

using namespace troupe;
using json = nlohmann::json;

namespace {

/// Checks that every `$ref` within `value` resolves in `document`.
void check_references(const json& value, const json& document) {
  if (value.is_object() && value.contains("$ref"))
    CHECK_MESSAGE(document.contains(json::json_pointer(value.at("$ref").get<std::string>().substr(1))),
                  value.dump());
  if (value.is_structured())
    for (const auto& child : value) check_references(child, document);
}

}  // namespace

TEST_CASE("/openapi.json lists every method that can be called over HTTP with its types") {
  auto options = lab::options_of("described");
  options.gateway.listen = "127.0.0.1:0";
  node server(options);
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  server.mark_ready();
  const auto document = json::parse(raw_http::get(*server.gateway_address(), "/openapi.json").body);
  CHECK(document.at("openapi") == "3.1.0");
  const auto& paths = document.at("paths");
  CHECK(paths.at("/lab.Bench/echo").contains("get"));
  CHECK(paths.at("/lab.Bench/charge").contains("post"));
  CHECK(!paths.at("/lab.Bench/charge").contains("get"));
  CHECK(!paths.contains("/troupe.Admin/node"));
  const auto& types = document.at("components").at("schemas");
  CHECK(types.at("Tree").at("properties").at("child").at("$ref") == "#/components/schemas/Tree");
  check_references(document, document);
}
