// What readers of streams notice when one of three replicas is killed, frozen, or drains: how long the next
// number is late, and whether one is missing or comes twice.
//
//   tools/bench stream_failover --streams 200 --item-rate 100 --rounds 5
#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <signal.h>
#include <unistd.h>

#include <troupe/node/node.hpp>

#include "runtime/clock.hpp"
#include "stream_watch.hpp"

namespace {

using namespace troupe;

struct settings {
  unsigned streams = 200;
  std::uint32_t items = 100;
  unsigned rounds = 5;
};

/// The streams are read for a while before one replica gets the signal, and after it.
result<load_balancing::stream_watch::outcome> run_round(const settings& how, int signal_number,
                                                        const std::filesystem::path& folder) {
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_load_balancing_server";
  const auto executed_in = folder / "executions";
  std::filesystem::create_directories(executed_in);
  const local::cluster_file plan{
      "handover", {{"worker", program, 3, {"--executions", executed_in.string()}}}, {}};
  auto cluster = local::start_ready(plan, folder / "cluster");
  if (!cluster) return cluster.error();
  auto reader = local::observe(*cluster);
  if (!reader) return reader.error();
  load_balancing::stream_watch streams(*reader, how.streams, how.items);
  std::this_thread::sleep_for(2s);
  if (signal_number != 0)
    if (const auto hit = cluster->kill("worker-2", signal_number); !hit) return hit.error();
  std::this_thread::sleep_for(3s);
  const auto seen = streams.finish();
  (void)cluster->down();
  return seen;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Kills, freezes and drains one of three replicas that numbers come from, and shows what their readers "
      "noticed.");
  settings how;
  parser.add_option("--streams", how.streams, "that are read")->check(CLI::Range(1, 1000));
  parser.add_option("--item-rate", how.items, "a second, of each stream")->check(CLI::Range(1, 10'000));
  parser.add_option("--rounds", how.rounds, "of each kind; medians are shown")->check(CLI::Range(1, 100));
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);
  const auto folder =
      std::filesystem::temp_directory_path() / ("troupe-bench-stream_failover-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%u streams of %u items/s, 3 replicas, %u rounds\n\n", how.streams, how.items, how.rounds);
  std::printf("%-9s %9s %13s %7s %13s %13s\n", "", "items", "out of place", "broken", "longest gap", "worst");
  struct fault {
    const char* name;
    int signal_number;
  };
  for (const auto& [name, number] : std::array<fault, 4>{
           {{"none", 0}, {"SIGKILL", SIGKILL}, {"SIGSTOP", SIGSTOP}, {"SIGTERM", SIGTERM}}}) {
    load_balancing::stream_watch::outcome all;
    std::vector<duration> gaps;
    for (unsigned round = 0; round < how.rounds; ++round) {
      const auto seen = run_round(how, number, folder);
      if (!seen) return std::fprintf(stderr, "bench_stream_failover: %s\n", seen.error().message.c_str()), 1;
      all.items += seen->items;
      all.misplaced += seen->misplaced;
      all.broken += seen->broken;
      gaps.push_back(seen->longest_gap);
      if (!seen->first_problem.empty()) std::fprintf(stderr, "%s\n", seen->first_problem.c_str());
    }
    std::sort(gaps.begin(), gaps.end());
    std::printf("%-9s %9llu %13llu %7u %13s %13s\n", name, static_cast<unsigned long long>(all.items),
                static_cast<unsigned long long>(all.misplaced), all.broken,
                format_duration(gaps[gaps.size() / 2]).c_str(), format_duration(gaps.back()).c_str());
    std::fflush(stdout);
  }
}
