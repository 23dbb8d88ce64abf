// Tests the code and the order of precedence in framework/docs/guides/configuration.md.
#include <array>

#include <doctest/doctest.h>

#include <troupe/troupe.hpp>

#include "../support/scratch_directory.hpp"

namespace guides::configuration {

using namespace std::chrono_literals;

troupe::node_options default_options() {
  troupe::node_options defaults;
  defaults.cluster = "shop";
  defaults.drain_timeout = 20s;
  defaults.routing.retry.max_attempts = 2;
  return defaults;
}

TEST_CASE("configuration: the file overrides the code, and the command line overrides the file") {
  const scratch_directory directory;
  const auto path = directory.write("node.toml", "node.drain_timeout = '30s'\nretry.max_attempts = 4\n");

  const std::array arguments{"server", "--retry.max-attempts", "5", "--config", path.c_str()};
  const auto parsed =
      troupe::read_command_line(static_cast<int>(arguments.size()), arguments.data(), default_options());
  REQUIRE(static_cast<bool>(parsed));
  CHECK(parsed->options.cluster == "shop");
  CHECK(parsed->options.drain_timeout == 30s);
  CHECK(parsed->options.routing.retry.max_attempts == 5);
}

TEST_CASE("configuration: hosting options override the values that are passed to host") {
  const std::array arguments{"server", "--service", "shop.Cart:hosting.instances=4"};
  const auto parsed = troupe::read_command_line(static_cast<int>(arguments.size()), arguments.data(), {});
  REQUIRE(static_cast<bool>(parsed));
  CHECK(troupe::effective_service_config(parsed->options, "shop.Cart", {.instances = 2}).instances == 4);
}

}  // namespace guides::configuration
