// Goodput benchmark. It measures how many calls an overloaded service completes within their deadline, using
// real processes and an open-loop load.
//
//   tools/dev/bench goodput --loads 1.5,10 --service-time 10 --deadlines 2,50 --replicas 1,3 --callers 1,20
//
// Capacity is `replicas / service_time`, the throughput if every replica were always busy. Each combination
// of parameters runs four phases:
//
// 1. Warm-up at half the capacity.
// 2. A burst of as many simultaneous calls as the replicas can serve in half the deadline.
// 3. Overload at the given multiple of the capacity.
// 4. Recovery at half the capacity.
//
// For comparison, the same overload is applied to an ideal in-process queue with one thread per replica. Its
// goodput is the upper bound on this machine.
#include <cmath>
#include <cstdio>
#include <filesystem>
#include <load/generator.hpp>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <troupe/node.hpp>

#include "actors/clock.hpp"
#include "ideal_queue.hpp"
#include "worker.troupe.hpp"

namespace {

using namespace troupe;

constexpr duration settle_time = 2s;    // Calls are not measured for this long after the load changes.
constexpr duration recovery_time = 2s;  // How long the recovery phase is measured.

struct test_case {
  std::string runs_on;
  double service_time_ms = 10;
  double deadline_factor = 10;  // The call timeout, as a multiple of the service time.
  unsigned replicas = 1;
  unsigned callers = 1;
  double load = 1.5;  // The offered load, as a multiple of `capacity()`.

  duration service_time() const { return from_seconds(service_time_ms / 1000); }
  duration timeout() const { return from_seconds(deadline_factor * service_time_ms / 1000); }
  double capacity() const { return replicas / to_seconds(service_time()); }
  std::size_t burst_size() const {
    return static_cast<std::size_t>(std::ceil(capacity() * to_seconds(timeout()) / 2));
  }
};

struct case_result {
  double goodput = 0;        // Successful calls per second under overload, as a fraction of the capacity.
  double ideal_goodput = 0;  // The goodput of `ideal_queue` under the same load.
  duration p50{0}, p99{0};   // Latency of successful calls under overload.
  double burst_failure_ratio = 0;
  double recovery_failure_ratio = 0;
};

/// A cluster of replicas, and separate caller nodes that share the load equally.
class fixture {
 public:
  static result<std::unique_ptr<fixture>> create(const test_case& params,
                                                 const std::filesystem::path& directory);

  result<case_result> run_all(duration overload_time);

 private:
  fixture(local::local_cluster cluster, test_case params)
      : cluster_(std::move(cluster)), params_(std::move(params)) {}

  load::call_starter make_call_starter();
  load::summary apply_load(double load, duration length);
  load::summary send_burst(std::size_t calls);

  local::local_cluster cluster_;
  test_case params_;
  std::vector<node> nodes_;
  std::vector<client<bench::Worker>> clients_;
};

result<std::unique_ptr<fixture>> fixture::create(const test_case& params,
                                                 const std::filesystem::path& directory) {
  const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_worker";
  const local::cluster_file plan{
      "goodput",
      {{"worker", program, params.replicas, {"--service", "bench.Worker:hosting.runs_on=" + params.runs_on}}},
      {}};
  auto cluster = local::start_ready(plan, directory);
  if (!cluster) return cluster.error();
  auto instance = std::unique_ptr<fixture>(new fixture(std::move(*cluster), params));
  for (unsigned i = 0; i < params.callers; ++i) {
    auto caller = local::observe(instance->cluster_);
    if (!caller) return caller.error();
    instance->nodes_.push_back(std::move(*caller));
    instance->clients_.push_back(instance->nodes_.back().client<bench::Worker>());
  }
  return instance;
}

/// Sends calls at `load` times the cluster's capacity for `settle_time + length`. Returns the statistics of
/// the calls in the final `length` of that period.
load::summary run_load(const test_case& params, double load, duration length, load::call_starter start_call) {
  load::generator calls(load::steady_rate(load * params.capacity()), std::move(start_call));
  const auto start = runtime::now();
  std::this_thread::sleep_for(settle_time + length);
  const auto end = runtime::now();
  calls.finish(params.timeout() + 2s);
  return calls.summarize(start + settle_time, end);
}

double failure_ratio(const load::summary& totals) {
  return static_cast<double>(totals.failed) / static_cast<double>(totals.calls);
}

double compute_goodput(const load::summary& totals, const test_case& params, duration length) {
  return static_cast<double>(totals.calls - totals.failed) / (to_seconds(length) * params.capacity());
}

load::call_starter fixture::make_call_starter() {
  const auto micros = static_cast<std::uint32_t>(std::llround(params_.service_time_ms * 1000));
  return [this, micros](auto number, auto done) {
    clients_[number % clients_.size()].work(micros).timeout(params_.timeout()).then(done);
  };
}

load::summary fixture::apply_load(double load, duration length) {
  return run_load(params_, load, length, make_call_starter());
}

load::summary fixture::send_burst(std::size_t calls) {
  const load::generator burst({.max_in_flight = calls, .max_calls = calls, .keep_history = true},
                              make_call_starter());
  burst.wait();
  return burst.summarize();
}

load::summary call_ideal_queue(const test_case& params, duration length) {
  bench::ideal_queue queue(params.replicas, params.service_time());
  return run_load(params, params.load, length,
                  [&](auto, auto done) { queue.submit(params.timeout(), std::move(done)); });
}

result<case_result> fixture::run_all(duration overload_time) {
  (void)apply_load(.5, 0s);
  const auto burst = send_burst(params_.burst_size());
  const auto during = apply_load(params_.load, overload_time);
  const auto after = apply_load(.5, recovery_time);
  (void)cluster_.down();
  if (during.calls == 0 || after.calls == 0)
    return error{code::unavailable,
                 "no calls were made during or after the overload, so there is nothing to measure"};
  return case_result{
      .goodput = compute_goodput(during, params_, overload_time),
      .ideal_goodput = compute_goodput(call_ideal_queue(params_, overload_time), params_, overload_time),
      .p50 = during.p50,
      .p99 = during.p99,
      .burst_failure_ratio = failure_ratio(burst),
      .recovery_failure_ratio = failure_ratio(after)};
}

struct settings {
  std::vector<double> loads = {1.05, 1.5, 10}, service_times = {10}, deadlines = {2, 10, 50};
  std::vector<unsigned> replicas = {1, 3}, callers = {1, 20};
  std::vector<std::string> placements = {"pool"};
  double seconds = 3;

  std::vector<test_case> test_cases() const {
    std::vector<test_case> cases;
    for (const auto& runs_on : placements)
      for (const auto service_time_ms : service_times)
        for (const auto deadline : deadlines)
          for (const auto replica_count : replicas)
            for (const auto caller_count : callers)
              for (const auto load : loads)
                cases.push_back({runs_on, service_time_ms, deadline, replica_count, caller_count, load});
    return cases;
  }
};

void declare_options(CLI::App& parser, settings& config) {
  parser.add_option("--loads", config.loads, "offered loads, as multiples of the capacity")
      ->delimiter(',')
      ->check(CLI::Range(.1, 100.));
  parser.add_option("--service-time", config.service_times, "service times per request, in ms")
      ->delimiter(',')
      ->check(CLI::Range(.1, 1e3));
  parser.add_option("--deadlines", config.deadlines, "deadlines, as multiples of the service time")
      ->delimiter(',')
      ->check(CLI::Range(1., 10'000.));
  parser.add_option("--replicas", config.replicas, "numbers of replicas")
      ->delimiter(',')
      ->check(CLI::Range(1, 20));
  parser.add_option("--callers", config.callers, "numbers of caller nodes that share the load")
      ->delimiter(',')
      ->check(CLI::Range(1, 200));
  parser.add_option("--placements", config.placements, "where the service's handlers run")
      ->delimiter(',')
      ->check(CLI::IsMember({"pool", "event_loop", "thread"}));
  parser.add_option("--seconds", config.seconds, "measurement time under overload")
      ->check(CLI::Range(1., 600.));
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Measure the goodput of an overloaded service: the calls that it completes within their deadline.");
  settings config;
  declare_options(parser, config);
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);
  ::prctl(PR_SET_TIMERSLACK, 1);  // Reduce the timer slack to 1 ns, as the replicas do.
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-goodput-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%-10s %6s %8s %8s %7s %5s %8s %9s %8s %8s %15s %13s\n", "placement", "work", "deadline",
              "replicas", "callers", "load", "goodput", "ideal", "p50", "p99", "burst errors",
              "errors after");
  for (const auto& params : config.test_cases()) {
    auto testbed = fixture::create(params, directory);
    if (!testbed) return std::fprintf(stderr, "bench_goodput: %s\n", testbed.error().message.c_str()), 1;
    const auto outcome = (*testbed)->run_all(from_seconds(config.seconds));
    if (!outcome) return std::fprintf(stderr, "bench_goodput: %s\n", outcome.error().message.c_str()), 1;
    std::printf("%-10s %4gms %7gx %8u %7u %5g %7.1f%% %8.1f%% %8s %8s %14.1f%% %12.1f%%\n",
                params.runs_on.c_str(), params.service_time_ms, params.deadline_factor, params.replicas,
                params.callers, params.load, 100 * outcome->goodput, 100 * outcome->ideal_goodput,
                format_duration(outcome->p50).c_str(), format_duration(outcome->p99).c_str(),
                100 * outcome->burst_failure_ratio, 100 * outcome->recovery_failure_ratio);
    std::fflush(stdout);
  }
}
