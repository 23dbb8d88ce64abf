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

constexpr duration settles = 3s;  // after each change of the load
constexpr double buyers = .3;     // of the users
constexpr double calm = .8;       // of what the stock can do

/// Users a second that keep the stock always at work.
double capacity(const graph_settings& how) { return how.replicas / to_seconds(how.takes()) / (1 + buyers); }

/// So many a second.
struct demand {
  std::string name;
  double browse = 0, buy = 0;
};

demand usual(double load, const graph_settings& how) {
  char name[32];
  (void)std::snprintf(name, sizeof name, "%g", load);
  const double users = load * capacity(how);
  return {name, users * (1 - buyers), users * buyers};
}

struct seen {
  load::summary browse, buy;
};

seen come(const demand& how_many, duration measured, const graph_users& who) {
  load::steady_load browsing(how_many.browse, who.browse);
  load::steady_load buying(how_many.buy, who.buy);
  const auto from = runtime::now() + settles;
  std::this_thread::sleep_for(settles + measured);
  const auto to = runtime::now();
  browsing.stop_sending();
  buying.stop_sending();
  (void)browsing.drained(2s);
  (void)buying.drained(2s);
  return {browsing.records().over(from, to), buying.records().over(from, to)};
}

void show(const demand& asked, const seen& told, const graph_settings& how) {
  const auto answered = [](const load::summary& of) { return static_cast<double>(of.calls - of.failed); };
  const auto percent = [&](const load::summary& of) {
    return of.calls > 0 ? 100 * answered(of) / static_cast<double>(of.calls) : 0;
  };
  // The stock has twice as much to do for one who buys.
  const double done = (answered(told.browse) + 2 * answered(told.buy)) / (1 + buyers) / how.seconds;
  std::printf("%-10s %8.0f %11.1f%% %8.1f%% %8.1f%% %10s %10s %10s\n", asked.name.c_str(),
              asked.browse + asked.buy, 100 * done / capacity(how), percent(told.browse), percent(told.buy),
              format_duration(told.browse.p50).c_str(), format_duration(told.browse.p99).c_str(),
              format_duration(told.buy.p99).c_str());
  std::fflush(stdout);
}

}  // namespace

bool read(int argc, char** argv, graph_settings& into, int& status) {
  CLI::App parser("What users of a graph of services get in time when one of these is asked for too much.");
  parser.add_option("--loads", into.loads, "times what the stock can do")
      ->delimiter(',')
      ->check(CLI::Range(.1, 20.));
  parser
      .add_option("--surge", into.surge, "then so many times as many who buy, at a load of .8; 1: no surge")
      ->check(CLI::Range(1., 100.));
  parser.add_option("--service-time", into.takes_ms, "ms of work that the stock has with a request")
      ->check(CLI::Range(.2, 100.));
  parser.add_option("--replicas", into.replicas, "of each service")->check(CLI::Range(1, 10));
  parser.add_option("--seconds", into.seconds, "of each load that are measured")->check(CLI::Range(1., 600.));
  try {
    parser.parse(argc, argv);
    return true;
  } catch (const CLI::ParseError& problem) {
    status = parser.exit(problem);
    return false;
  }
}

void measure(const graph_settings& how, const graph_users& who) {
  std::puts("Transport: TCP over loopback");
  std::printf("%-10s %8s %12s %9s %9s %10s %10s %10s\n", "load", "users/s", "of capacity", "browse", "buy",
              "p50", "p99", "p99: buy");
  std::vector<demand> all;
  for (const auto load : how.loads) all.push_back(usual(load, how));
  if (how.surge > 1) {
    all.push_back(usual(calm, how));
    all.back().buy *= how.surge;
    all.back().name = "buy x " + std::to_string(std::lround(how.surge));
  }
  for (const auto& each : all) {
    (void)come(usual(calm, how), 1s, who);
    show(each, come(each, from_seconds(how.seconds), who), how);
  }
}

}  // namespace bench
