// What a service still does in time when it is asked for more than it can do: real processes, called open
// loop with a deadline. Of each cell the load is half of the capacity, then many times as much, then half
// again.
//
//   tools/bench goodput --loads 1.5,10 --service-time 10 --deadlines 2,50 --replicas 1,3 --callers 1,20
//
// Capacity is what the replicas could answer if each were always at work: replicas / takes. Beside it is what
// one queue in this process gets of the same load with as many threads: the most that this machine allows.
// Before the overload comes a burst: as many calls at once as are served in half of their deadline.
#include <cmath>
#include <cstdio>
#include <filesystem>
#include <load_generator/steady_load.hpp>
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

#include <troupe/node/node.hpp>

#include "goodput.troupe.hpp"
#include "one_queue.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace troupe;

constexpr duration settles = 2s;     // after each change of the load
constexpr duration afterwards = 2s;  // watched once it has settled after the overload

struct cell {
  std::string runs_on;
  double takes_ms = 10;
  double deadline = 10;  // times `takes_ms`
  unsigned replicas = 1;
  unsigned callers = 1;
  double load = 1.5;  // times the capacity

  duration takes() const { return from_seconds(takes_ms / 1000); }
  duration patience() const { return from_seconds(deadline * takes_ms / 1000); }
  double capacity() const { return replicas / to_seconds(takes()); }
  std::size_t burst() const {
    return static_cast<std::size_t>(std::ceil(capacity() * to_seconds(patience()) / 2));
  }
};

struct found {
  double goodput = 0;         // answers in time over the capacity,
  double at_best = 0;         // and those of one queue
  duration p50{0}, p99{0};    // of all calls' ends, refusals included
  double failed_at_once = 0;  // share of the burst's calls,
  double failed_after = 0;    // and of all, `settles` after the overload's end
};

/// A cluster, and callers of their own each, that share a load.
class fixture {
 public:
  static result<std::unique_ptr<fixture>> set(const cell& what, const std::filesystem::path& folder);

  result<found> run_all(duration overload);

 private:
  fixture(local::local_cluster cluster, cell what) : cluster_(std::move(cluster)), what_(std::move(what)) {}

  load::summary call(double load, duration length);
  load::summary call_at_once(std::size_t calls);

  local::local_cluster cluster_;
  cell what_;
  std::vector<node> nodes_;
  std::vector<client<bench::Busy>> clients_;
};

result<std::unique_ptr<fixture>> fixture::set(const cell& what, const std::filesystem::path& folder) {
  const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_goodput_server";
  const local::cluster_file plan{
      "goodput",
      {{"busy",
        program,
        what.replicas,
        {"--service-time", std::to_string(std::llround(what.takes_ms * 1000)) + "us", "--service",
         "bench.Busy:hosting.runs_on=" + what.runs_on}}},
      {}};
  auto cluster = local::start_ready(plan, folder);
  if (!cluster) return cluster.error();
  auto made = std::unique_ptr<fixture>(new fixture(std::move(*cluster), what));
  for (unsigned i = 0; i < what.callers; ++i) {
    auto caller = local::observe(made->cluster_);
    if (!caller) return caller.error();
    made->nodes_.push_back(std::move(*caller));
    made->clients_.push_back(made->nodes_.back().client<bench::Busy>());
  }
  return made;
}

/// What became of the calls that were due once the load had settled.
load::summary run_load(const cell& what, double load, duration length, load::steady_load::maker make) {
  load::steady_load calls(load * what.capacity(), std::move(make));
  const auto begun = runtime::now();
  std::this_thread::sleep_for(settles + length);
  const auto ended = runtime::now();
  calls.stop_sending();
  (void)calls.drained(what.patience() + 2s);
  return calls.records().over(begun + settles, ended);
}

double share_of_failed(const load::summary& seen) {
  return static_cast<double>(seen.failed) / static_cast<double>(seen.calls);
}

double goodput_of(const load::summary& seen, const cell& what, duration length) {
  return static_cast<double>(seen.calls - seen.failed) / (to_seconds(length) * what.capacity());
}

load::summary fixture::call(double load, duration length) {
  return run_load(what_, load, length, [this](std::uint64_t nth, load::steady_load::done done) {
    clients_[nth % clients_.size()].work().timeout(what_.patience()).then(load::tell(std::move(done)));
  });
}

load::summary fixture::call_at_once(std::size_t calls) {
  load::recorder seen;
  const auto begun = runtime::now();
  for (std::size_t i = 0; i < calls; ++i)
    clients_[i % clients_.size()].work().timeout(what_.patience()).then([&seen, begun](const auto& reply) {
      seen.add({begun, runtime::now() - begun, reply ? code::ok : reply.error().code}, "");
    });
  while (seen.ended() < calls) std::this_thread::sleep_for(1ms);
  return seen.over(begun, runtime::now());
}

load::summary call_one_queue(const cell& what, duration length) {
  bench::one_queue queue(what.replicas, what.takes());
  return run_load(what, what.load, length, [&](std::uint64_t, load::steady_load::done done) {
    queue.ask(what.patience(), std::move(done));
  });
}

result<found> fixture::run_all(duration overload) {
  (void)call(.5, 0s);
  const auto burst = call_at_once(what_.burst());
  const auto during = call(what_.load, overload);
  const auto after = call(.5, afterwards);
  (void)cluster_.down();
  if (during.calls == 0 || after.calls == 0) return error{code::unavailable, "no calls were made"};
  return found{.goodput = goodput_of(during, what_, overload),
               .at_best = goodput_of(call_one_queue(what_, overload), what_, overload),
               .p50 = during.p50,
               .p99 = during.p99,
               .failed_at_once = share_of_failed(burst),
               .failed_after = share_of_failed(after)};
}

struct settings {
  std::vector<double> loads = {1.05, 1.5, 10}, takes = {10}, deadlines = {2, 10, 50};
  std::vector<unsigned> replicas = {1, 3}, callers = {1, 20};
  std::vector<std::string> placements = {"pool"};
  double seconds = 3;

  std::vector<cell> cells() const {
    std::vector<cell> all;
    for (const auto& runs_on : placements)
      for (const auto each : takes)
        for (const auto deadline : deadlines)
          for (const auto number : replicas)
            for (const auto caller : callers)
              for (const auto load : loads) all.push_back({runs_on, each, deadline, number, caller, load});
    return all;
  }
};

void declare(CLI::App& parser, settings& how) {
  parser.add_option("--loads", how.loads, "times the capacity")->delimiter(',')->check(CLI::Range(.1, 100.));
  parser.add_option("--service-time", how.takes, "ms of work of a request")
      ->delimiter(',')
      ->check(CLI::Range(.1, 1e3));
  parser.add_option("--deadlines", how.deadlines, "times as long as a request takes")
      ->delimiter(',')
      ->check(CLI::Range(1., 10'000.));
  parser.add_option("--replicas", how.replicas, "how many serve")->delimiter(',')->check(CLI::Range(1, 20));
  parser.add_option("--callers", how.callers, "nodes that share the load")
      ->delimiter(',')
      ->check(CLI::Range(1, 200));
  parser.add_option("--placements", how.placements, "where the service runs")
      ->delimiter(',')
      ->check(CLI::IsMember({"pool", "event_loop", "thread"}));
  parser.add_option("--seconds", how.seconds, "of overload that are measured")->check(CLI::Range(1., 600.));
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser("What a service still does in time when it is asked for more than it can do.");
  settings how;
  declare(parser, how);
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);
  ::prctl(PR_SET_TIMERSLACK, 1);  // as the replicas do
  const auto folder =
      std::filesystem::temp_directory_path() / ("troupe-bench-goodput-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%-10s %6s %8s %8s %7s %5s %8s %9s %8s %8s %15s %13s\n", "placement", "takes", "deadline",
              "replicas", "callers", "load", "in time", "one queue", "p50", "p99", "failed: at once",
              "after a while");
  for (const auto& what : how.cells()) {
    auto on = fixture::set(what, folder);
    if (!on) return std::fprintf(stderr, "bench_goodput: %s\n", on.error().message.c_str()), 1;
    const auto seen = (*on)->run_all(from_seconds(how.seconds));
    if (!seen) return std::fprintf(stderr, "bench_goodput: %s\n", seen.error().message.c_str()), 1;
    std::printf("%-10s %4gms %7gx %8u %7u %5g %7.1f%% %8.1f%% %8s %8s %14.1f%% %12.1f%%\n",
                what.runs_on.c_str(), what.takes_ms, what.deadline, what.replicas, what.callers, what.load,
                100 * seen->goodput, 100 * seen->at_best, format_duration(seen->p50).c_str(),
                format_duration(seen->p99).c_str(), 100 * seen->failed_at_once, 100 * seen->failed_after);
    std::fflush(stdout);
  }
}
