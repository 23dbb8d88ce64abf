// Mixed workload benchmark. It measures how short calls are affected by long polls, by replicas that are at
// their concurrency limit, and by replicas that fail immediately. Each scenario starts its own cluster of
// real processes, and the measured caller joins after the scenario has been set up.
//
//   tools/dev/bench mixed --seconds 5 --policy round_robin
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <load/generator.hpp>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <signal.h>
#include <unistd.h>

#include <troupe/node.hpp>

#include "actors/clock.hpp"
#include "balancing/policy_kind.hpp"
#include "worker.troupe.hpp"

namespace {

using namespace troupe;

constexpr duration poll_duration = 50s;
constexpr duration learning_time = 2s;  // Time for the router to learn the state of the replicas.

struct scenario {
  const char* title;
  unsigned replicas = 3;
  double per_second = 400;               // The total call rate.
  std::uint32_t service_time_us = 1000;  // The service time of a short call.
  unsigned polls_per_replica = 0;        // Long polls kept open on each replica.
  double slow_fraction = 0;              // The fraction of calls that wait for 200 ms instead of working.
  unsigned full_replicas = 0;            // Replicas whose `max_in_flight` is used up by long polls.
  unsigned failing_replicas = 0;         // Replicas that fail every call immediately.
  unsigned max_in_flight = 0;            // 0 keeps the default limit.
};

constexpr scenario all_scenarios[] = {
    {.title = "short calls only"},
    {.title = "100 long polls per replica", .polls_per_replica = 100},
    {.title = "10% wait 200 ms, at half load", .per_second = 1500, .slow_fraction = .1},
    {.title = "2 of 5 replicas full", .replicas = 5, .full_replicas = 2, .max_in_flight = 40},
    {.title = "1 of 5 replicas fails fast", .replicas = 5, .failing_replicas = 1},
    {.title = "3 of 4 replicas fail fast", .replicas = 4, .failing_replicas = 3},
};

struct settings {
  double seconds = 4;
  std::string policy = "dynamic_score";
  std::string title_filter;
  std::filesystem::path directory;
};

result<local::local_cluster> start_cluster(const scenario& params, const settings& config) {
  const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_worker";
  std::vector<std::string> arguments;
  if (params.max_in_flight > 0)
    arguments = {"--service", "bench.Worker:hosting.max_in_flight=" + std::to_string(params.max_in_flight)};
  const local::cluster_file plan{"mixed", {{"worker", program, params.replicas, arguments}}, {}};
  return local::start_ready(plan, config.directory);
}

/// Sets up a scenario by opening its long polls and telling its failing replicas to fail. These calls are
/// made from the separate node `control`, so that they do not affect the load-balancing statistics of the
/// measured caller.
void prepare(const scenario& params, const std::string& cluster, node& control) {
  const auto service = control.client<bench::Worker>();
  const auto replica = [&](unsigned i) { return node_id_of(cluster, "worker-" + std::to_string(i + 1)); };
  const auto millis = static_cast<std::uint32_t>(to_millis(poll_duration));
  const auto open_polls = [&](unsigned i, unsigned count) {
    for (unsigned k = 0; k < count; ++k)
      service.poll(millis)
          .to_node(replica(i))
          .timeout(2 * poll_duration)
          .criticality(criticality::critical)
          .then([](const auto&) {});
  };
  for (unsigned i = 0; i < params.replicas; ++i)
    open_polls(i, i < params.full_replicas ? params.max_in_flight : params.polls_per_replica);
  for (unsigned i = 0; i < params.failing_replicas; ++i)
    (void)service.behave(true).to_node(replica(i)).wait();
  std::this_thread::sleep_for(500ms);
}

result<void> run_scenario(const scenario& params, const settings& config) {
  auto cluster = start_cluster(params, config);
  if (!cluster) return cluster.error();
  auto control = local::observe(*cluster);
  if (!control) return control.error();
  prepare(params, cluster->name(), *control);
  auto caller = local::observe(*cluster);
  if (!caller) return caller.error();
  if (const auto policy_set =
          caller->set_policy("bench.Worker", *balancing::parse_policy_kind(config.policy));
      !policy_set)
    return policy_set.error();
  const auto service = caller->client<bench::Worker>();
  const auto slow_interval =
      params.slow_fraction > 0 ? static_cast<std::uint64_t>(1 / params.slow_fraction) : ~std::uint64_t{0};
  load::generator load(load::steady_rate(params.per_second), [&](auto number, auto done) {
    if (number % slow_interval == slow_interval - 1) {
      service.poll(200).then([](const auto&) {});
      return done(code::ok);  // Do not measure the 200 ms calls; record them as instant successes.
    }
    service.work(params.service_time_us).then(done);
  });
  const auto start_time = runtime::now();
  std::this_thread::sleep_for(from_seconds(config.seconds));
  const auto end_time = runtime::now();
  load.finish(2s);
  const auto overall = load.summarize(start_time, end_time);
  const auto after_learning = load.summarize(start_time + learning_time, end_time);
  std::printf("%-36s %7llu %7llu %10llu %9s %9s\n", params.title,
              static_cast<unsigned long long>(overall.calls), static_cast<unsigned long long>(overall.failed),
              static_cast<unsigned long long>(after_learning.failed), format_duration(overall.p50).c_str(),
              format_duration(overall.p99).c_str());
  std::fflush(stdout);
  (void)cluster->down();
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser("Measure the effect of long polling and of full or failing replicas on short calls.");
  settings config;
  parser.add_option("--seconds", config.seconds, "duration of each scenario")->check(CLI::Range(1., 40.));
  parser.add_option("--only", config.title_filter, "run only the scenarios whose title contains this text");
  parser.add_option("--policy", config.policy, "load-balancing policy of the measured caller");
  CLI11_PARSE(parser, argc, argv);
  if (const auto parsed = balancing::parse_policy_kind(config.policy); !parsed)
    return std::fprintf(stderr, "bench_mixed: %s\n", parsed.error().message.c_str()), 1;
  signal(SIGPIPE, SIG_IGN);
  config.directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-mixed-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%-36s %7s %7s %10s %9s %9s\n", config.policy.c_str(), "calls", "failed", "failed >2s", "p50",
              "p99");
  for (const auto& params : all_scenarios) {
    if (std::string_view(params.title).find(config.title_filter) == std::string_view::npos) continue;
    if (const auto finished = run_scenario(params, config); !finished)
      return std::fprintf(stderr, "bench_mixed: %s: %s\n", params.title, finished.error().message.c_str()), 1;
  }
}
