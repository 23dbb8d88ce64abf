// Tests that the OpenAPI document of random services agrees with the JSON encoder and decoder. An independent
// validator, in check_conformance.py, checks the responses and generates the requests.
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/reflection/json.hpp>

#include "components/gateway/openapi/openapi_helpers.hpp"
#include "components/reflection/random_schema.hpp"
#include "gateway/http/reply.hpp"
#include "reflection/schema_text.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"

using namespace troupe;
using json = nlohmann::json;

namespace {

std::string random_json(capnp::Type type, random_source& random) {
  capnp::MallocMessageBuilder message;
  auto value = message.getRoot<capnp::AnyPointer>();
  random_schema::fill_item(value, type, random);
  return reflection::to_json_line(value, type).value();
}

std::string random_error(const reflection::method_view& method, random_source& random) {
  call_error failure;
  failure.code = static_cast<code>(1 + random.below(16));
  if (random.below(4) == 0) return gateway::error_reply(error{failure.code, "rejected"}).body;
  failure.attempts.resize(random.below(2));
  failure.hint = "try again";
  if (!method.error_type) return gateway::error_reply(failure).body;
  const protobuf::error_message typed_error{reflection::path_of(*method.error_type), "",
                                            random_json(*method.error_type, random)};
  return gateway::error_reply({failure, {typed_error}}).body;
}

/// Appends one of each kind of response that the method can have.
void add_random_responses(const reflection::method_view& method, random_source& random, json& responses) {
  const auto add = [&](const char* status, const char* media_type, const std::string& body) {
    responses.push_back({{"path", "/" + method.info.service + "/" + method.info.name},
                         {"status", status},
                         {"mediaType", media_type},
                         {"body", body}});
  };
  const auto failure = random_error(method, random);
  add("default", "application/json", failure);
  if (!method.result_item_type) return add("200", "application/json", random_json(method.results, random));
  for (const auto* const media_type : {"application/x-ndjson", "text/event-stream"}) {
    if (method.has_result_values()) add("200", media_type, random_json(method.results, random));
    add("200", media_type, random_json(*method.result_item_type, random));
  }
  add("200", "application/x-ndjson", R"({"error":)" + failure + "}");
  add("200", "text/event-stream", failure);
  add("200", "text/event-stream", "{}");
}

result<void> decode_request(const reflection::method_view& method, const json& request) {
  const auto body = request.at("body").get<std::string>();
  capnp::MallocMessageBuilder message;
  if (request.at("mediaType") == "application/x-ndjson")
    return reflection::fill_item(body, *method.param_item_type, message.getRoot<capnp::AnyPointer>());
  return reflection::fill_params(method, body, message.initRoot<capnp::DynamicStruct>(method.params));
}

}  // namespace

TEST_CASE("every response is valid by the OpenAPI document, and every valid request is accepted" *
          doctest::test_suite("jsonschema")) {
  SKIP_UNLESS(std::system("/usr/bin/python3 -c 'import jsonschema' 2> /dev/null") == 0, "python3-jsonschema");
  // All services are in one document. Their types have the same names and ids, but different fields.
  constexpr std::uint64_t first_seed = 1, service_count = 8;
  std::map<std::string, gateway::service_ptr> services_by_name;
  std::vector<gateway::service_ptr> services;
  auto responses = json::array();
  for (auto seed = first_seed; seed < first_seed + service_count; ++seed) {
    const auto name = "test.Seed" + std::to_string(seed);
    services.push_back(openapi::expose(random_schema::generate_service(seed, {name, seed % 2 == 0}).view));
    services_by_name[name] = services.back();
    random_source random(seed);
    for (const auto& method : services.back()->methods())
      if (!method.param_item_type || !method.result_item_type)
        for (int i = 0; i < 3; ++i) add_random_responses(method, random, responses);
  }

  const scratch_directory directory;
  directory.write("openapi.json", gateway::generate_openapi(services, {}));
  directory.write("responses.json", responses.dump());
  const auto command = "/usr/bin/python3 " + std::string(std::getenv("TROUPE_SOURCE_DIR")) +
                       "/tests/components/gateway/openapi/check_conformance.py " + directory.path().string();
  REQUIRE(std::system(command.c_str()) == 0);

  const auto requests = json::parse(std::ifstream(directory.path() / "requests.json"));
  REQUIRE(requests.size() > 10 * service_count);
  for (const auto& request : requests) {
    CAPTURE(request);
    const auto& service = services_by_name.at(request.at("service").get<std::string>());
    const auto decoded = decode_request(*service->find(request.at("method").get<std::string>()), request);
    REQUIRE_MESSAGE(decoded, (decoded ? "" : decoded.error().message));
  }
}
