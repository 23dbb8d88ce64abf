// Stream failover benchmark. It kills, freezes or drains one of three replicas while they stream sequence
// numbers, and reports the longest gap between items and any items that were lost or duplicated.
//
//   tools/dev/bench stream_failover --streams 200 --item-rate 100 --rounds 5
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

#include <troupe/node.hpp>

#include "runtime/clock.hpp"
#include "stream_checker.hpp"

namespace {

using namespace troupe;

struct settings {
  unsigned streams = 200;
  std::uint32_t item_rate = 100;
  unsigned rounds = 5;
};

/// Starts three replicas and reads streams from them for 5 s. After 2 s, sends `signal_number` to one
/// replica, unless `signal_number` is 0. Returns the statistics of the streams.
result<load_balancing::stream_checker::outcome> run_round(const settings& config, int signal_number,
                                                          const std::filesystem::path& directory) {
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_load_balancing_server";
  const auto log_directory = directory / "executions";
  std::filesystem::create_directories(log_directory);
  const local::cluster_file plan{
      "handover", {{"worker", program, 3, {"--executions", log_directory.string()}}}, {}};
  auto cluster = local::start_ready(plan, directory / "cluster");
  if (!cluster) return cluster.error();
  auto reader = local::observe(*cluster);
  if (!reader) return reader.error();
  load_balancing::stream_checker streams(*reader, config.streams, config.item_rate);
  std::this_thread::sleep_for(2s);
  if (signal_number != 0)
    if (const auto signaled = cluster->kill("worker-2", signal_number); !signaled) return signaled.error();
  std::this_thread::sleep_for(3s);
  const auto stats = streams.finish();
  (void)cluster->down();
  return stats;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Kill, freeze or drain one of three streaming replicas, and report gaps and lost or duplicated items.");
  settings config;
  parser.add_option("--streams", config.streams, "number of concurrent streams")->check(CLI::Range(1, 1000));
  parser.add_option("--item-rate", config.item_rate, "items per second on each stream")
      ->check(CLI::Range(1, 10'000));
  parser.add_option("--rounds", config.rounds, "rounds per signal")->check(CLI::Range(1, 100));
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-stream_failover-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%u streams of %u items/s, 3 replicas, %u rounds\n\n", config.streams, config.item_rate,
              config.rounds);
  std::printf("%-9s %9s %13s %7s %13s %13s\n", "signal", "items", "out of order", "broken", "median stall",
              "max stall");
  struct fault {
    const char* name;
    int signal_number;
  };
  for (const auto& [name, signal_number] : std::array<fault, 4>{
           {{"none", 0}, {"SIGKILL", SIGKILL}, {"SIGSTOP", SIGSTOP}, {"SIGTERM", SIGTERM}}}) {
    load_balancing::stream_checker::outcome totals;
    std::vector<duration> gaps;
    for (unsigned round = 0; round < config.rounds; ++round) {
      const auto stats = run_round(config, signal_number, directory);
      if (!stats)
        return std::fprintf(stderr, "bench_stream_failover: %s\n", stats.error().message.c_str()), 1;
      totals.items += stats->items;
      totals.out_of_order += stats->out_of_order;
      totals.broken += stats->broken;
      gaps.push_back(stats->longest_gap);
      if (!stats->first_error.empty()) std::fprintf(stderr, "%s\n", stats->first_error.c_str());
    }
    std::sort(gaps.begin(), gaps.end());
    std::printf("%-9s %9llu %13llu %7u %13s %13s\n", name, static_cast<unsigned long long>(totals.items),
                static_cast<unsigned long long>(totals.out_of_order), totals.broken,
                format_duration(gaps[gaps.size() / 2]).c_str(), format_duration(gaps.back()).c_str());
    std::fflush(stdout);
  }
}
