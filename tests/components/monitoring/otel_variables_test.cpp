// Tests for the translation of OTEL_* environment variables, and for the options that they set.
#include <array>
#include <map>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "node/admin/http_extensions.hpp"
#include "node/config/options.hpp"

using namespace troupe;

namespace {

struct otel_outcome {
  const std::string& endpoint() const { return options.gateway.otlp_endpoint; }
  bool warns(const std::string& text) const { return warnings.find(text) != std::string::npos; }

  node_options options;
  std::string warnings;
};

/// The names of `variables` omit the prefix "OTEL_".
otel_outcome translate_otel(std::map<std::string, std::string> variables) {
  otel_outcome outcome;
  const auto read = [&variables](const std::string& name) { return variables[name.substr(5)]; };
  for (const auto& warning : apply_otel_variables(outcome.options, read)) outcome.warnings += warning + "\n";
  CHECK(outcome.options.validate());
  return outcome;
}

const std::pair<const std::string, std::string> otel_endpoint{"EXPORTER_OTLP_ENDPOINT", "http://otel:4318"};

}  // namespace

TEST_CASE("without OTEL variables, the options keep their defaults") {
  const auto outcome = translate_otel({});
  CHECK(outcome.endpoint().empty());
  CHECK(outcome.options.tracing.sample_ratio == 1. / 64);
  CHECK(outcome.warnings.empty());
}

TEST_CASE("the path for traces is appended to the general endpoint only") {
  CHECK(translate_otel({otel_endpoint}).endpoint() == "http://otel:4318/v1/traces");
  CHECK(translate_otel({{"EXPORTER_OTLP_ENDPOINT", "https://a/otlp/?k=1"}}).endpoint() ==
        "https://a/otlp/v1/traces?k=1");
  CHECK(translate_otel({otel_endpoint, {"EXPORTER_OTLP_TRACES_ENDPOINT", "http://b/t"}}).endpoint() ==
        "http://b/t");
  CHECK(translate_otel({{"TRACES_EXPORTER", "console, OTLP"}}).endpoint() ==
        "http://localhost:4318/v1/traces");
}

TEST_CASE("choosing the OTLP exporter keeps an endpoint that the program has set") {
  node_options options;
  options.gateway.otlp_endpoint = "http://otel:4318";
  const auto read = [](const std::string& name) {
    return std::string(name == "OTEL_TRACES_EXPORTER" ? "otlp" : "");
  };
  CHECK(apply_otel_variables(options, read).empty());
  CHECK(options.gateway.otlp_endpoint == "http://otel:4318");
}

TEST_CASE("OTEL variables set the tracing options, and those for traces take precedence") {
  const auto outcome = translate_otel({{"SERVICE_NAME", "cart"},
                                       {"RESOURCE_ATTRIBUTES", "region=eu"},
                                       {"EXPORTER_OTLP_HEADERS", "a=1"},
                                       {"EXPORTER_OTLP_TRACES_HEADERS", "b=2"},
                                       {"EXPORTER_OTLP_TIMEOUT", "2500"},
                                       {"EXPORTER_OTLP_CERTIFICATE", "ca.pem"},
                                       {"TRACES_SAMPLER", "parentbased_traceidratio"},
                                       {"TRACES_SAMPLER_ARG", "0.25"}});
  const auto& tracing = outcome.options.tracing;
  CHECK(tracing.service_name == "cart");
  CHECK(tracing.resource_attributes == "region=eu");
  CHECK(tracing.otlp_headers == "b=2");
  CHECK(tracing.otlp_timeout == 2500ms);
  CHECK(tracing.otlp_certificate_authority == "ca.pem");
  CHECK(tracing.sample_ratio == 0.25);
  CHECK(outcome.warnings.empty());
  CHECK(translate_otel({{"EXPORTER_OTLP_TIMEOUT", "0"}}).options.tracing.otlp_timeout == 1h);
  CHECK(translate_otel({{"TRACES_SAMPLER", "ALWAYS_ON"}}).options.tracing.sample_ratio == 1);
}

TEST_CASE("OTEL variables can disable the export") {
  for (const auto& [name, value] : std::map<std::string, std::string>{
           {"SDK_DISABLED", "True"}, {"TRACES_EXPORTER", "none"}, {"TRACES_SAMPLER", "always_off"}}) {
    const auto outcome = translate_otel({otel_endpoint, {name, value}});
    CHECK(outcome.endpoint().empty());
    CHECK(outcome.warnings.empty());
  }
}

TEST_CASE("an endpoint that the program cannot use is ignored with a warning") {
  const auto check_ignored = [](const otel_outcome& outcome, const std::string& reason) {
    CHECK(outcome.endpoint().empty());
    CHECK_MESSAGE(outcome.warns(reason), outcome.warnings);
    CHECK(!outcome.warns("HUNTER2"));
  };
  check_ignored(translate_otel({otel_endpoint, {"EXPORTER_OTLP_PROTOCOL", "grpc"}}), "use http/json");
  check_ignored(translate_otel({otel_endpoint, {"TRACES_EXPORTER", "zipkin"}}), "set it to otlp");
  check_ignored(translate_otel({{"EXPORTER_OTLP_ENDPOINT", "http://ann:HUNTER2@a"}}), "must be a URL");
}

TEST_CASE("another invalid OTEL variable is ignored with a warning, and spans are still exported") {
  for (const auto& [name, value] :
       std::map<std::string, std::string>{{"SDK_DISABLED", "yes"},
                                          {"EXPORTER_OTLP_PROTOCOL", "http/protobuf"},
                                          {"EXPORTER_OTLP_TIMEOUT", "5s"},
                                          {"EXPORTER_OTLP_HEADERS", "Bearer HUNTER2"},
                                          {"RESOURCE_ATTRIBUTES", "a=1,b=%"},
                                          {"TRACES_SAMPLER", "xray"}}) {
    const auto outcome = translate_otel({otel_endpoint, {name, value}});
    CHECK(!outcome.endpoint().empty());
    CHECK_MESSAGE(outcome.warns("OTEL_" + name), outcome.warnings);
    CHECK(!outcome.warns("HUNTER2"));
  }
  const auto outcome = translate_otel({{"TRACES_SAMPLER", "traceidratio"}, {"TRACES_SAMPLER_ARG", "2"}});
  CHECK(outcome.options.tracing.sample_ratio == 1);
  CHECK(outcome.warns("OTEL_TRACES_SAMPLER_ARG"));
}

TEST_CASE("OTLP headers that could alter the request are rejected without being quoted") {
  for (const char* headers :
       {"HUNTER2", "=HUNTER2", "a=HUNTER2%0D%0AHost: b", "a=HUNTER2\nb", "a=HUNTER2%00", "HUNTER2 a=b",
        "HUNTER2%3A=b", "a=HUNTER2%2", "a=HUNTER2%-1", "Host=HUNTER2", "a=HUNTER2,content-length=0"}) {
    const auto status = validate_tracing_options({.otlp_headers = headers});
    REQUIRE_MESSAGE(!status, headers);
    CHECK(status.error().message.find("HUNTER2") == std::string::npos);
  }
  const std::array arguments = {"program", "--help-all"};
  const auto parsed = read_command_line(2, arguments.data(), {.tracing = {.otlp_headers = "key=HUNTER2"}});
  CHECK(parsed->help.find("HUNTER2") == std::string::npos);
}
