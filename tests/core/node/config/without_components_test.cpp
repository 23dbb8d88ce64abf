// Tests for the options of a program that links only the core.
#include <array>
#include <cstdlib>
#include <string>

#include <doctest/doctest.h>

#include <troupe/node.hpp>

#include "support/scratch_directory.hpp"

using namespace troupe;

namespace {

result<command_line> read_argument(const std::string& argument) {
  const std::array arguments = {"program", argument.c_str()};
  return read_command_line(2, arguments.data(), {});
}

void check_needs_gateway(const std::string& argument) {
  const auto parsed = read_argument(argument);
  REQUIRE_MESSAGE(!parsed, argument);
  CHECK_MESSAGE(parsed.error().message.find("link it with troupe::gateway") != std::string::npos,
                parsed.error().message);
}

TEST_CASE("the help of a program without the gateway lists none of its options") {
  CHECK(read_argument("--help-all").value().help.find("--gateway.") == std::string::npos);
}

TEST_CASE("an address for the gateway is rejected with the name of the component") {
  check_needs_gateway("--gateway.listen=127.0.0.1:0");
  const scratch_directory scratch;
  for (const auto* text : {"[gateway]\nlisten = '127.0.0.1:0'", "[node]\ngateway.listen = '127.0.0.1:0'"}) {
    scratch.write("node.toml", text);
    check_needs_gateway("--config=" + (scratch.path() / "node.toml").string());
  }
}

TEST_CASE("a program without the gateway can share the other settings of gateways") {
  const std::array arguments = {"program", "--gateway.jwt.issuer", "a", "--gateway.access-log=true", "--name",
                                "cart"};
  CHECK(read_command_line(6, arguments.data(), {}).value().options.name == "cart");
  const scratch_directory scratch;
  for (const auto* text :
       {"[gateway]\nlisten = ''", "[gateway.jwt]\nissuer = 'a'", "[node]\ngateway.access_log = true"}) {
    scratch.write("node.toml", text);
    CHECK(read_argument("--config=" + (scratch.path() / "node.toml").string()));
  }
}

TEST_CASE("an OTLP endpoint in the environment is ignored with the name of the component") {
  node_options options;
  ::setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://otel:4318", 1);
  const auto warnings = apply_otel_environment(options);
  ::unsetenv("OTEL_EXPORTER_OTLP_ENDPOINT");
  CHECK(options.gateway.otlp_endpoint.empty());
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].find("link it with troupe::monitoring") != std::string::npos);
}

TEST_CASE("a program's option and its secret can come from the environment") {
  unsigned shard = 0;
  std::string key = "default-key";
  program_options program;
  program.add_required("shard", shard, "The shard.").from_environment("TEST_SHARD");
  program.add_secret("TEST_KEY", key, "The API key.");
  const auto read = [&program](std::vector<const char*> arguments) {
    arguments.insert(arguments.begin(), "program");
    return read_command_line(static_cast<int>(arguments.size()), arguments.data(), {}, &program);
  };
  CHECK(read({"--help"}).value().help.find("default-key") == std::string::npos);
  ::setenv("TEST_SHARD", "3", 1);
  CHECK(read({}).error().message.find("missing environment variable TEST_KEY") != std::string::npos);
  ::setenv("TEST_KEY", "k1", 1);
  CHECK((read({}) && shard == 3 && key == "k1"));
  CHECK((read({"--shard", "4"}) && shard == 4));
  for (const auto* const variable : {"TEST_SHARD", "TEST_KEY"}) ::unsetenv(variable);
}

}  // namespace
