// Tests overriding options by name, as --set and scenario files do.
#include "simulator/option_names.hpp"

#include <string>

#include <doctest/doctest.h>

#include "simulator/balance/baselines/dynamic_score.hpp"
#include "simulator/balance/scenario.hpp"
#include "simulator/membership/scenario.hpp"
#include "simulator/membership/settings.hpp"

using namespace troupe;
using namespace troupe::simulator;

namespace {

std::string error_message(const result<void>& status) {
  REQUIRE_FALSE(status);
  CHECK(status.error().code == code::invalid_argument);
  return status.error().message;
}

}  // namespace

TEST_CASE("an option is found by any suffix of its dotted name and stored under the shortest one") {
  for (const auto* name : {"base_ejection_time", "outlier_detection.base_ejection_time",
                           "balancing.outlier_detection.base_ejection_time"}) {
    settings overrides;
    REQUIRE(read_setting(name, "2", overrides));
    CHECK(overrides == settings{{"base_ejection_time", 2.}});
    CHECK(make_router_options(overrides).value().balancing.outlier_detection.base_ejection_time == 2s);
  }
}

TEST_CASE("an option value can be a number or a duration or a boolean") {
  settings overrides;
  REQUIRE(read_setting("cost_floor", "2ms", overrides));
  REQUIRE(read_setting("load", "0.125", overrides));
  REQUIRE(read_setting("max-attempts", "2", overrides));
  REQUIRE(read_setting("min_stall_hedge_delay", ".05", overrides));
  const auto router_config = make_router_options(overrides);
  REQUIRE(router_config);
  CHECK(router_config->balancing_tuning.cost_floor == 2ms);
  CHECK(router_config->balancing.weight.load == .125);
  CHECK(router_config->retry.max_attempts == 2);
  CHECK(router_config->min_stall_hedge_delay == 50ms);
  settings membership_overrides;
  REQUIRE(read_membership_setting("gossip_fanout", "2", membership_overrides));
  REQUIRE(read_membership_setting("membership.push_pull_interval", "3600", membership_overrides));
  const auto membership_config = with_settings({}, membership_overrides);
  REQUIRE(membership_config);
  CHECK(membership_config->gossip_fanout == 2);
  CHECK(membership_config->push_pull_interval == 1h);
}

TEST_CASE("an unknown option gets a suggestion and an invalid value gets the valid range") {
  settings overrides;
  CHECK(error_message(read_setting("cost_flor", "1", overrides)) ==
        "unknown option 'cost_flor'; did you mean 'balancing.cost_floor'?");
  CHECK(error_message(read_setting("colour", "1", overrides))
            .find("unknown option 'colour'; valid options are cost_floor, ") == 0);
  CHECK(error_message(read_setting("score_tolerance", "fast", overrides))
            .find("option score_tolerance is 'fast': it must be a number, a duration") == 0);
  CHECK(error_message(read_setting("score_tolerance", "2", overrides)) ==
        "option score_tolerance is '2': it must be at least 0 and below 1");
  settings membership_overrides;
  CHECK(error_message(read_membership_setting("suspicion_multipiler", "3", membership_overrides))
            .find("did you mean") != std::string::npos);
  CHECK(error_message(read_membership_setting("indirect_probes", "2.5", membership_overrides))
            .find("an integer, 0 to 16") != std::string::npos);
}

TEST_CASE("options that constrain each other can be set in any order") {
  settings overrides;
  REQUIRE(read_setting("initial_budget", "2000", overrides));
  CHECK_FALSE(make_router_options(overrides));  // exceeds `max_budget`
  REQUIRE(read_setting("max_budget", "3000", overrides));
  CHECK(make_router_options(overrides));
}

TEST_CASE("scenario files override options by name and report errors with a line number") {
  const auto parse_error_message = [](const std::string& text) {
    const auto parsed = parse_scenario(text, "test.toml");
    return parsed ? std::string() : parsed.error().message;
  };
  const auto parsed = parse_scenario(
      "[settings]\nload = 0.5\noutlier_detection.base_ejection_time = '2s'\nretry.max_attempts = 2\n",
      "test.toml");
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(parsed->front().settings == settings{{"max_attempts", 2.}, {"base_ejection_time", 2.}, {"load", .5}});
  CHECK(parse_error_message("[settings]\nlaod = 1")
            .find("test.toml, line 2: settings: unknown option 'laod'; did you mean") == 0);
  CHECK(parse_error_message("[settings]\nload = -1").find("option load is '-1': it must be at least 0") !=
        std::string::npos);
  CHECK(parse_error_message("[settings]\nload = 99").find("the sum of the balancing.weight options") !=
        std::string::npos);
  const auto cluster =
      parse_cluster_scenario("[settings]\ngossip_fanout = 1\npush_pull_interval = '1m'\n", "test.toml");
  REQUIRE_MESSAGE(cluster, cluster.error().message);
  CHECK(cluster->front().settings == settings{{"push_pull_interval", 60.}, {"gossip_fanout", 1.}});
}
