// Load-balancing benchmark. It compares policies on five local replica processes, both healthy and with
// injected faults. Two callers apply an open-loop load at the same time. One sends idempotent calls, which
// the router may retry and hedge. The other sends non-idempotent calls, which show how well the policy alone
// chooses replicas. Within each scenario, the policies run one after another.
//
//   tools/dev/bench load_balancing --rounds 3 --scenarios slow,sinkhole
//
// The replicas log every execution. The benchmark fails if a non-idempotent call was executed twice.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <signal.h>
#include <unistd.h>

#include "balancing/policy_kind.hpp"
#include "results.hpp"

namespace {

using namespace troupe;
using namespace troupe::load_balancing;

constexpr duration settle_time = std::chrono::seconds(1);
// Measurement starts this long before the fault, so that calls in flight at that moment are included.
constexpr duration lead_time = std::chrono::milliseconds(100);

struct settings {
  load_plan load;
  double seconds = 6;
  double work_ms = 5;
  unsigned rounds = 1;
  std::vector<std::string> scenarios;
  std::vector<std::string> policies = {"dynamic_score", "round_robin", "least_request"};
  std::string output = "table";
};

struct policy {
  std::string name;
  balancing::policy_kind kind;
};

/// Runs one fault scenario with one load-balancing policy. Appends two results to `observations`: one for
/// idempotent calls and one for non-idempotent calls.
result<void> measure_policy(fixture& testbed, scenario current_scenario, const policy& current_policy,
                            const settings& config, unsigned round, std::vector<observation>& observations) {
  auto load = config.load;
  load.seed += round;
  std::vector<observation> new_observations;
  std::vector<std::unique_ptr<caller>> callers;
  for (const auto call_type : {call_kind::idempotent, call_kind::non_idempotent}) {
    const auto first_slice = static_cast<slice_id>(2 * (observations.size() + new_observations.size()));
    auto new_caller = caller::start(testbed.cluster(), current_policy.kind, call_type, load,
                                    {first_slice, first_slice + 1});
    if (!new_caller) return new_caller.error();
    callers.push_back(std::move(*new_caller));
    new_observations.push_back(
        {current_scenario, current_policy.name, call_type, {first_slice, first_slice + 1}, {}});
  }
  std::this_thread::sleep_for(settle_time);
  for (auto& active_caller : callers)
    if (auto started = active_caller->start_measuring(); !started) return started;
  std::this_thread::sleep_for(lead_time);
  auto finished = testbed.run_scenario(current_scenario, from_seconds(config.seconds));
  for (auto& active_caller : callers) active_caller->stop_calling();
  for (std::size_t i = 0; i < callers.size(); ++i) {
    auto measured = callers[i]->finish();
    if (!measured) return measured.error();
    new_observations[i].measured = std::move(*measured);
  }
  callers.clear();
  observations.insert(observations.end(), new_observations.begin(), new_observations.end());
  if (!finished) return finished;
  return testbed.restore();
}

result<results> run(const settings& config, const std::vector<scenario>& scenarios,
                    const std::vector<policy>& policies, const std::filesystem::path& directory) {
  auto testbed = fixture::create(directory);
  if (!testbed) return testbed.error();
  const bool show_progress = ::isatty(STDERR_FILENO) == 1;
  const auto total_runs = config.rounds * scenarios.size() * policies.size();
  std::vector<observation> observations;
  for (unsigned round = 0; round < config.rounds; ++round)
    for (const auto current_scenario : scenarios)
      for (std::size_t i = 0; i < policies.size(); ++i) {
        // Rotate the order in each round, so that no policy always runs first.
        const auto& current_policy = policies[(i + round) % policies.size()];
        const auto completed_runs = observations.size() / 2;
        if (show_progress)
          std::fprintf(stderr, "\r\x1b[K%zu of %zu, %.0f s left: %s, %s", completed_runs + 1, total_runs,
                       static_cast<double>(total_runs - completed_runs) * (config.seconds + 2),
                       std::string(to_string(current_scenario)).c_str(), current_policy.name.c_str());
        if (const auto measured =
                measure_policy(*testbed, current_scenario, current_policy, config, round, observations);
            !measured)
          return error{measured.error().code, std::string(to_string(current_scenario)) + ", " +
                                                  current_policy.name + ": " + measured.error().message};
      }
  if (show_progress) std::fputs("\r\x1b[K", stderr);
  // Stop the replicas before reading their execution logs, so that no call can execute after the logs are
  // read.
  const auto log_directory = testbed->log_directory();
  if (const auto stopped = testbed->shut_down(); !stopped) return stopped.error();
  const auto executed = read_executions(log_directory);
  if (!executed) return executed.error();
  std::vector<std::string> names;
  for (const auto& measured_policy : policies) names.push_back(measured_policy.name);
  return aggregate(names, observations, *executed);
}

std::vector<scenario> select_scenarios(const std::vector<std::string>& names) {
  std::vector<scenario> selected;
  for (const auto known_scenario : all_scenarios)
    if (names.empty() || std::find(names.begin(), names.end(), to_string(known_scenario)) != names.end())
      selected.push_back(known_scenario);
  return selected;
}

std::vector<policy> select_policies(const std::vector<std::string>& names) {
  std::vector<policy> selected;
  for (const auto& name : names) {
    const auto kind = balancing::parse_policy_kind(name);
    if (kind)
      selected.push_back({name, *kind});
    else
      std::fprintf(stderr, "bench_load_balancing: skipping a policy: %s\n", kind.error().message.c_str());
  }
  return selected;
}

void declare_options(CLI::App& parser, settings& config) {
  std::vector<std::string> names;
  for (const auto known_scenario : all_scenarios) names.emplace_back(to_string(known_scenario));
  parser.add_option("--rounds", config.rounds, "number of rounds; medians are reported")
      ->check(CLI::Range(1, 100))
      ->capture_default_str();
  parser.add_option("--scenarios", config.scenarios, "comma-separated scenarios to run (default: all)")
      ->delimiter(',')
      ->check(CLI::IsMember(names));
  parser.add_option("--policies", config.policies, "comma-separated policies to compare")
      ->delimiter(',')
      ->capture_default_str();
  parser.add_option("--rate", config.load.per_second, "calls per second from each of the two callers")
      ->check(CLI::Range(10., 20'000.))
      ->capture_default_str();
  parser
      .add_option("--seconds", config.seconds,
                  "measurement time per policy and scenario, after a 1 s warm-up")
      ->check(CLI::Range(1., 600.))
      ->capture_default_str();
  parser
      .add_option("--work", config.work_ms,
                  "mean service time in ms (exponentially distributed; the replicas sleep)")
      ->check(CLI::Range(.1, 100.))
      ->capture_default_str();
  parser.add_option("--seed", config.load.seed, "random seed for the service times")->capture_default_str();
  parser.add_option("-o,--output", config.output, "output format")
      ->check(CLI::IsMember({"table", "json"}))
      ->capture_default_str();
  parser.footer(
      "With the defaults, a round takes about 6 minutes.\n"
      "Exits with 1 if a non-idempotent call was executed twice or the benchmark could not run.\n\n"
      "  bench_load_balancing --scenarios slow,sinkhole --policies dynamic_score,round_robin\n"
      "  bench_load_balancing --rounds 5 -o json > results.json");
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Compare load-balancing policies on five replica processes, with and without injected faults.");
  settings config;
  declare_options(parser, config);
  CLI11_PARSE(parser, argc, argv);
  config.load.mean_service_time = from_seconds(config.work_ms / 1000);
  const auto policies = select_policies(config.policies);
  if (policies.empty())
    return std::fputs("bench_load_balancing: --policies names no valid policy\n", stderr), 2;
  signal(SIGPIPE, SIG_IGN);
  auto pattern = (std::filesystem::temp_directory_path() / "troupe-bench-choice-XXXXXX").string();
  if (::mkdtemp(pattern.data()) == nullptr)
    return std::fputs("bench_load_balancing: cannot create a temporary directory; is /tmp writable?\n",
                      stderr),
           1;
  const auto report = run(config, select_scenarios(config.scenarios), policies, pattern);
  std::error_code ignored;
  std::filesystem::remove_all(pattern, ignored);
  if (!report) return std::fprintf(stderr, "bench_load_balancing: %s\n", report.error().message.c_str()), 1;
  if (config.output == "json") {
    std::fputs(format_json(*report, config.load, config.seconds, config.rounds).c_str(), stdout);
  } else {
    std::puts("Transport: Unix sockets");
    std::printf(
        "%u replicas, 2 callers with %g calls/s each, mean service time %g ms, %g s per run, %s\n", replicas,
        config.load.per_second, config.work_ms, config.seconds,
        config.rounds == 1 ? "1 round" : ("medians of " + std::to_string(config.rounds) + " rounds").c_str());
    std::fputs(format_table(*report).c_str(), stdout);
  }
  return report->duplicated_calls == 0 ? 0 : 1;
}
