// Options by name, as --set and scenario files change them.
#include "simulator/option_names.hpp"

#include <string>

#include <doctest/doctest.h>

#include "simulator/balance/baselines/dynamic_score.hpp"
#include "simulator/balance/scenario.hpp"
#include "simulator/membership/modes.hpp"
#include "simulator/membership/scenario.hpp"

using namespace troupe;
using namespace troupe::simulator;

namespace {

std::string problem(const result<void>& done) {
  REQUIRE_FALSE(done);
  CHECK(done.error().code == code::invalid_argument);
  return done.error().message;
}

}  // namespace

TEST_CASE("an option is known by its whole name and by its last parts, and kept by the shortest") {
  for (const auto* name : {"base_ejection_time", "outlier_detection.base_ejection_time",
                           "balancing.outlier_detection.base_ejection_time"}) {
    settings into;
    REQUIRE(read_setting(name, "2", into));
    CHECK(into == settings{{"base_ejection_time", 2.}});
    CHECK(options_with(into)->balancing.outlier_detection.base_ejection_time == 2s);
  }
}

TEST_CASE("values are numbers, times and flags") {
  settings into;
  REQUIRE(read_setting("cost_floor", "2ms", into));
  REQUIRE(read_setting("load", "0.125", into));
  REQUIRE(read_setting("max-attempts", "2", into));
  REQUIRE(read_setting("min_stall_hedge_delay", ".05", into));
  const auto all = options_with(into);
  REQUIRE(all);
  CHECK(all->balancing.cost_floor == 2ms);
  CHECK(all->balancing.weight.load == .125);
  CHECK(all->retry.max_attempts == 2);
  CHECK(all->min_stall_hedge_delay == 50ms);
  settings ours;
  REQUIRE(read_setting_of_ours("partition_healing", "0", ours));
  REQUIRE(read_setting_of_ours("digests", "false", ours));
  REQUIRE(read_setting_of_ours("membership.push_pull_interval", "3600", ours));
  const auto changed = with_settings({}, ours);
  REQUIRE(changed);
  CHECK_FALSE(changed->partition_healing);
  CHECK_FALSE(changed->digests);
  CHECK(changed->push_pull_interval == 1h);
}

TEST_CASE("a name that is none proposes the nearest, and a value out of its bounds says them") {
  settings into;
  CHECK(problem(read_setting("cost_flor", "1", into)) ==
        "there is no option 'cost_flor'; did you mean 'balancing.cost_floor'?");
  CHECK(problem(read_setting("colour", "1", into))
            .find("there is no option 'colour'; there are cost_floor, ") == 0);
  CHECK(problem(read_setting("score_tolerance", "fast", into))
            .find("option score_tolerance is 'fast': it must be a number, a time") == 0);
  CHECK(problem(read_setting("score_tolerance", "2", into)) ==
        "option score_tolerance is '2': it must be at least 0 and below 1");
  settings ours;
  CHECK(problem(read_setting_of_ours("suspicion_multipiler", "3", ours)).find("did you mean") !=
        std::string::npos);
  CHECK(problem(read_setting_of_ours("indirect_probes", "2.5", ours)).find("a whole number, 0 to 16") !=
        std::string::npos);
}

TEST_CASE("options that fit together only once all are set may be set in any order") {
  settings into;
  REQUIRE(read_setting("outlier_detection.base_ejection_time", "60s", into));
  CHECK_FALSE(options_with(into));  // longer than the longest
  REQUIRE(read_setting("outlier_detection.max_ejection_time", "90s", into));
  CHECK(options_with(into));
}

TEST_CASE("scenario files set options of ours in the same way, and their mistakes have a line") {
  const auto complaint = [](const std::string& text) {
    const auto read = parse_scenario(text, "test.toml");
    return read ? std::string() : read.error().message;
  };
  const auto read = parse_scenario(
      "[settings]\nload = 0.5\noutlier_detection.base_ejection_time = '2s'\nretry.max_attempts = 2\n",
      "test.toml");
  REQUIRE_MESSAGE(read, read.error().message);
  CHECK(read->front().ours == settings{{"max_attempts", 2.}, {"base_ejection_time", 2.}, {"load", .5}});
  CHECK(complaint("[settings]\nlaod = 1")
            .find("test.toml, line 2: settings: there is no option 'laod'; did you mean") == 0);
  CHECK(complaint("[settings]\nload = -1").find("option load is '-1': it must be at least 0") !=
        std::string::npos);
  CHECK(complaint("[settings]\nload = 99").find("balancing.weight.ejected must be above") !=
        std::string::npos);
  const auto cluster =
      parse_cluster_scenario("[settings]\npartition_healing = 1\npush_pull_interval = '1m'\n", "test.toml");
  REQUIRE_MESSAGE(cluster, cluster.error().message);
  CHECK(cluster->front().settings == settings{{"push_pull_interval", 60.}, {"partition_healing", 1.}});
}
