// What short calls notice of others, with real processes: of handlers that wait, of replicas whose room is
// taken, and of one that answers wrongly at once. Each case has a cluster of its own, and a caller that
// starts when it has begun.
//
//   tools/bench mixed --seconds 5 --policy round_robin
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <load_generator/steady_load.hpp>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <signal.h>
#include <unistd.h>

#include <troupe/node/node.hpp>

#include "mixed.troupe.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace troupe;

constexpr duration poll_lasts = 50s;
constexpr duration learns = 2s;  // the caller, who replicas are

struct mixture {
  const char* title;
  unsigned replicas = 3;
  double per_second = 400;  // short calls, of `micros` each
  std::uint32_t micros = 1000;
  unsigned polls = 0;          // open on each replica all the time
  double awaiting = 0;         // share of the calls that await 200 ms instead
  unsigned full = 0;           // replicas whose room is taken, all of it
  unsigned declining = 0;      // replicas that answer with an error at once
  unsigned max_in_flight = 0;  // 0: as usual
};

constexpr mixture all_mixtures[] = {
    {.title = "alone"},
    {.title = "100 long polls open on each", .polls = 100},
    {.title = "a tenth awaits 200 ms, half loaded", .per_second = 1500, .awaiting = .1},
    {.title = "2 of 5 full", .replicas = 5, .full = 2, .max_in_flight = 40},
    {.title = "1 of 5 declines at once", .replicas = 5, .declining = 1},
    {.title = "3 of 4 decline at once", .replicas = 4, .declining = 3},
};

struct settings {
  double seconds = 4;
  std::string policy = "dynamic_score";
  std::string only;
  std::filesystem::path folder;
};

result<local::local_cluster> start(const mixture& what, const settings& how) {
  const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_mixed_server";
  std::vector<std::string> arguments;
  if (what.max_in_flight > 0)
    arguments = {"--service", "bench.Worker:hosting.max_in_flight=" + std::to_string(what.max_in_flight)};
  const local::cluster_file plan{"mixed", {{"worker", program, what.replicas, arguments}}, {}};
  return local::start_ready(plan, how.folder);
}

/// Whom the polls go to and who declines is said by a node of its own: the caller that is measured knows
/// nothing of it.
void prepare(const mixture& what, const std::string& cluster, node& by) {
  const auto service = by.client<bench::Worker>();
  const auto replica = [&](unsigned i) { return node_id_of(cluster, "worker-" + std::to_string(i + 1)); };
  const auto millis = static_cast<std::uint32_t>(to_millis(poll_lasts));
  const auto poll = [&](unsigned i, unsigned times) {
    for (unsigned k = 0; k < times; ++k)
      service.poll(millis)
          .to_node(replica(i))
          .timeout(2 * poll_lasts)
          .criticality(criticality::critical)
          .then([](const auto&) {});
  };
  for (unsigned i = 0; i < what.replicas; ++i) poll(i, i < what.full ? what.max_in_flight : what.polls);
  for (unsigned i = 0; i < what.declining; ++i) (void)service.behave(true).to_node(replica(i)).wait();
  std::this_thread::sleep_for(500ms);
}

result<void> run_scenario(const mixture& what, const settings& how) {
  auto cluster = start(what, how);
  if (!cluster) return cluster.error();
  auto before = local::observe(*cluster);
  if (!before) return before.error();
  prepare(what, cluster->name(), *before);
  auto caller = local::observe(*cluster);
  if (!caller) return caller.error();
  if (const auto set = caller->set_policy("bench.Worker", *balancing::parse_policy_kind(how.policy)); !set)
    return set.error();
  const auto service = caller->client<bench::Worker>();
  const auto every = what.awaiting > 0 ? static_cast<std::uint64_t>(1 / what.awaiting) : ~std::uint64_t{0};
  load::steady_load load(what.per_second, [&](std::uint64_t nth, load::steady_load::done done) {
    if (nth % every == every - 1) {
      service.poll(200).then([](const auto&) {});
      return done(code::ok, "");  // not one of those that are measured
    }
    service.work(what.micros).then(load::tell(std::move(done)));
  });
  const auto begun = runtime::now();
  std::this_thread::sleep_for(from_seconds(how.seconds));
  const auto ended = runtime::now();
  load.stop_sending();
  (void)load.drained(2s);
  const auto seen = load.records().over(begun, ended);
  const auto known = load.records().over(begun + learns, ended);
  std::printf("%-36s %7llu %7llu %10llu %9s %9s\n", what.title, static_cast<unsigned long long>(seen.calls),
              static_cast<unsigned long long>(seen.failed), static_cast<unsigned long long>(known.failed),
              format_duration(seen.p50).c_str(), format_duration(seen.p99).c_str());
  std::fflush(stdout);
  (void)cluster->down();
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser("What short calls notice of others that wait, and of replicas that are full or wrong.");
  settings how;
  parser.add_option("--seconds", how.seconds, "of each case")->check(CLI::Range(1., 40.));
  parser.add_option("--only", how.only, "a part of the case's title");
  parser.add_option("--policy", how.policy, "of the caller that is measured");
  CLI11_PARSE(parser, argc, argv);
  if (const auto known = balancing::parse_policy_kind(how.policy); !known)
    return std::fprintf(stderr, "bench_mixed: %s\n", known.error().message.c_str()), 1;
  signal(SIGPIPE, SIG_IGN);
  how.folder = std::filesystem::temp_directory_path() / ("troupe-bench-mixed-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%-36s %7s %7s %10s %9s %9s\n", how.policy.c_str(), "calls", "failed", "after 2 s", "p50",
              "p99");
  for (const auto& each : all_mixtures) {
    if (std::string_view(each.title).find(how.only) == std::string_view::npos) continue;
    if (const auto finished = run_scenario(each, how); !finished)
      return std::fprintf(stderr, "bench_mixed: %s: %s\n", each.title, finished.error().message.c_str()), 1;
  }
}
