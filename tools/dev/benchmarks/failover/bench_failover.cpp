// Failover benchmark. It measures errors and latency at a caller when one replica of examples/hello is killed
// or frozen. The load is open-loop, and latency is measured from each call's scheduled send time.
//
//   tools/dev/bench failover --replicas 3 --rate 5000 --rounds 5
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <load/generator.hpp>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <signal.h>

#include "hello.troupe.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;

struct fault {
  const char* name;
  int signal_number;
  std::uint32_t max_attempts = retry_options{}.max_attempts;
};

// Without retries, each call that reaches the frozen replica fails, so the last row counts these calls.
constexpr fault faults[] = {{"killed", SIGKILL}, {"frozen", SIGSTOP}, {"frozen, no retries", SIGSTOP, 1}};

struct round_result {
  load::summary before;
  load::summary around_fault;
  std::uint64_t failed = 0;
  duration time_to_exclusion{0};
};

result<round_result> run_round(unsigned replicas, double rate, const fault& injected,
                               const std::filesystem::path& directory) {
  auto file = local::read_cluster_file(TROUPE_HELLO_EXAMPLE);
  if (!file) return file.error();
  for (auto& group : file->groups) group.replicas = replicas;
  auto cluster = local::start_ready(*file, directory);
  if (!cluster) return cluster.error();
  node_options options{.cluster = cluster->name(), .keyring = cluster->keyring()};
  options.routing.retry.max_attempts = injected.max_attempts;
  const auto caller = connect(cluster->addresses().front(), options);
  const auto greeter = caller.client<hello::Greeter>();
  round_result outcome;
  {
    load::generator load(load::steady_rate(rate),
                         [&greeter](auto, auto done) { greeter.greet("ann").then(done); });
    std::this_thread::sleep_for(3s);
    const auto fault_time = runtime::now();
    if (const auto signaled = cluster->kill("greeter-2", injected.signal_number); !signaled)
      return signaled.error();
    for (bool is_eligible = true; is_eligible && runtime::now() < fault_time + 15s;) {
      const auto explanation = caller.explain("hello.Greeter");
      if (!explanation) return explanation.error();
      for (const auto& candidate : explanation->candidates)
        if (candidate.name == "greeter-2") is_eligible = candidate.exclusion_reason.empty();
      outcome.time_to_exclusion = runtime::now() - fault_time;
      std::this_thread::sleep_for(1ms);
    }
    std::this_thread::sleep_until(std::chrono::steady_clock::now() + 2s);
    const auto report = load.finish(5s);
    outcome.before = load.summarize(fault_time - 2s, fault_time);
    outcome.around_fault = load.summarize(fault_time - 200ms, fault_time + 800ms);
    outcome.failed = report.all.errors;
    if (injected.max_attempts > 1)
      for (const auto& failure : report.first_errors) std::fprintf(stderr, "%s\n", failure.message.c_str());
  }
  (void)cluster->down();
  return outcome;
}

duration median(std::vector<duration> values) {
  std::nth_element(values.begin(), values.begin() + static_cast<std::ptrdiff_t>(values.size() / 2),
                   values.end());
  return values[values.size() / 2];
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Kill or freeze one replica under a steady load, and report the caller's errors and "
      "latency.");
  unsigned replicas = 3;
  double rate = 5000;
  int rounds = 5;
  parser.add_option("--replicas", replicas, "number of replicas")->check(CLI::Range(2, 250));
  parser.add_option("--rate", rate, "calls per second")->check(CLI::Range(1., 100'000.));
  parser
      .add_option("--rounds", rounds,
                  "number of times to repeat each failure (kill or freeze); medians are reported")
      ->check(CLI::Range(1, 100));
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-failover-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%g calls/s, %u replicas; failed calls of all %d rounds, and median times\n\n", rate, replicas,
              rounds);
  std::printf("%-18s %8s %12s %16s %14s %14s\n", "fault", "failed", "p99 before", "p99 at fault",
              "max latency", "exclusion time");
  for (const auto& injected : faults) {
    std::uint64_t failed = 0;
    std::vector<duration> p99_before, p99_around_fault, max_latencies, exclusion_times;
    for (int round = 0; round < rounds; ++round) {
      const auto outcome = run_round(replicas, rate, injected, directory);
      if (!outcome) return std::fprintf(stderr, "bench_failover: %s\n", outcome.error().message.c_str()), 1;
      failed += outcome->failed;
      p99_before.push_back(outcome->before.p99);
      p99_around_fault.push_back(outcome->around_fault.p99);
      max_latencies.push_back(outcome->around_fault.max_latency);
      exclusion_times.push_back(outcome->time_to_exclusion);
    }
    std::printf(
        "%-18s %8llu %12s %16s %14s %14s\n", injected.name, static_cast<unsigned long long>(failed),
        format_duration(median(p99_before)).c_str(), format_duration(median(p99_around_fault)).c_str(),
        format_duration(median(max_latencies)).c_str(), format_duration(median(exclusion_times)).c_str());
  }
}
