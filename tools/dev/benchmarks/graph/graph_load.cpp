#include "graph_load.hpp"

#include <cmath>
#include <cstdio>
#include <string>
#include <thread>

#include <CLI/CLI.hpp>

#include "runtime/clock.hpp"

namespace bench {

namespace {

using namespace troupe;

constexpr duration settle_time = 3s;  // Calls are not measured for this long after the load changes.
constexpr double buy_fraction = .3;   // The fraction of users that buy; the others browse.
constexpr double normal_load = .8;    // As a fraction of the capacity.

/// Returns the rate of user requests per second at which the stock service, the bottleneck, is saturated.
double capacity(const graph_settings& config) {
  return config.replicas / to_seconds(config.service_time()) / (1 + buy_fraction);
}

/// An offered load, in calls per second.
struct demand {
  std::string name;
  double browse = 0, buy = 0;
};

demand make_demand(double load, const graph_settings& config) {
  char name[32];
  (void)std::snprintf(name, sizeof name, "%g", load);
  const double user_rate = load * capacity(config);
  return {name, user_rate * (1 - buy_fraction), user_rate * buy_fraction};
}

struct demand_result {
  load::summary browse, buy;
};

demand_result apply_demand(const demand& offered, duration length, const graph_users& users) {
  load::generator browsing(load::steady_rate(offered.browse), users.browse);
  load::generator buying(load::steady_rate(offered.buy), users.buy);
  const auto start = runtime::now() + settle_time;
  std::this_thread::sleep_for(settle_time + length);
  const auto end = runtime::now();
  buying.stop();
  browsing.finish(2s);
  buying.finish(2s);
  return {browsing.summarize(start, end), buying.summarize(start, end)};
}

void print_row(const demand& offered, const demand_result& outcome, const graph_settings& config) {
  const auto successes = [](const load::summary& totals) {
    return static_cast<double>(totals.calls - totals.failed);
  };
  const auto success_percent = [&](const load::summary& totals) {
    return totals.calls > 0 ? 100 * successes(totals) / static_cast<double>(totals.calls) : 0;
  };
  // A purchase calls the stock service twice, so it counts double.
  const double goodput =
      (successes(outcome.browse) + 2 * successes(outcome.buy)) / (1 + buy_fraction) / config.seconds;
  std::printf("%-10s %8.0f %11.1f%% %8.1f%% %8.1f%% %10s %10s %10s\n", offered.name.c_str(),
              offered.browse + offered.buy, 100 * goodput / capacity(config), success_percent(outcome.browse),
              success_percent(outcome.buy), format_duration(outcome.browse.p50).c_str(),
              format_duration(outcome.browse.p99).c_str(), format_duration(outcome.buy.p99).c_str());
  std::fflush(stdout);
}

}  // namespace

bool parse_arguments(int argc, char** argv, graph_settings& config, int& status) {
  CLI::App parser("Measure the end-to-end goodput of a call graph in which one service is overloaded.");
  parser.add_option("--loads", config.loads, "offered loads, as multiples of the stock service's capacity")
      ->delimiter(',')
      ->check(CLI::Range(.1, 20.));
  parser
      .add_option(
          "--surge", config.surge,
          "add a final run at 80% of capacity, with the purchase rate multiplied by this factor; 1 skips it")
      ->check(CLI::Range(1., 100.));
  parser
      .add_option("--service-time", config.service_time_ms,
                  "time that the stock service spends per request, in ms")
      ->check(CLI::Range(.2, 100.));
  parser.add_option("--replicas", config.replicas, "replicas per service")->check(CLI::Range(1, 10));
  parser.add_option("--seconds", config.seconds, "measurement time per load")->check(CLI::Range(1., 600.));
  try {
    parser.parse(argc, argv);
    return true;
  } catch (const CLI::ParseError& exception) {
    status = parser.exit(exception);
    return false;
  }
}

void measure(const graph_settings& config, const graph_users& users) {
  std::puts("Transport: TCP over loopback");
  std::printf("%-10s %8s %12s %9s %9s %10s %10s %10s\n", "load", "users/s", "goodput", "browse ok", "buy ok",
              "browse p50", "browse p99", "buy p99");
  std::vector<demand> demands;
  for (const auto load : config.loads) demands.push_back(make_demand(load, config));
  if (config.surge > 1) {
    demands.push_back(make_demand(normal_load, config));
    demands.back().buy *= config.surge;
    demands.back().name = "buy x " + std::to_string(std::lround(config.surge));
  }
  for (const auto& offered : demands) {
    (void)apply_demand(make_demand(normal_load, config), 1s, users);
    print_row(offered, apply_demand(offered, from_seconds(config.seconds), users), config);
  }
}

}  // namespace bench
