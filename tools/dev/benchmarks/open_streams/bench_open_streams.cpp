// Open streams benchmark. It measures the memory per stream and the idle CPU usage, at both the replica and
// the reader.
//
//   tools/dev/bench open_streams --streams 10000             the streams are idle
//   tools/dev/bench open_streams --streams 10000 --sleeping  each handler also has a pending timer
//   tools/dev/bench open_streams --streams 10000 --unread    handlers send until backpressure stops them
#include <cstdio>
#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include <troupe/troupe.hpp>

#include "../process_cpu.hpp"
#include "../process_memory.hpp"
#include "open_streams.troupe.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;

struct usage {
  double resident_kib = 0;
  double cpu_seconds = 0;
};

usage usage_of(pid_t process) {
  return {bench::process_memory(process).resident / 1024, bench::process_cpu_seconds(process)};
}

result<void> measure(unsigned streams, bool unread, bool sleeping, const std::filesystem::path& directory) {
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_open_streams_server";
  const local::cluster_file plan{
      "streams", {{"source", program, 1, {"--server.max-streams", std::to_string(streams + 10)}}}, {}};
  auto cluster = local::start_ready(plan, directory);
  if (!cluster) return cluster.error();
  auto caller = local::observe(*cluster);
  if (!caller) return caller.error();
  const auto source = caller->client<bench::Source>();
  const auto replica_pid = cluster->nodes().front().process.pid;
  const auto sample_usage = [&] { return std::pair(usage_of(replica_pid), usage_of(::getpid())); };

  std::vector<decltype(source.watch(unread, sleeping).result().wait())> open_streams;
  open_streams.reserve(streams);
  const auto open_stream = [&]() -> result<void> {
    auto stream = source.watch(unread, sleeping).result().wait();
    if (!stream) return error{stream.error().code, stream.error().message};
    if (!unread && !stream.next().wait()) return {code::unavailable, "a stream ended before its first item"};
    open_streams.push_back(std::move(stream));
    return {};
  };
  // Open 2% of the streams before taking the baseline, to exclude one-time allocations.
  for (unsigned i = 0; i < streams / 50; ++i)
    if (auto opened = open_stream(); !opened) return opened;
  std::this_thread::sleep_for(1s);
  const auto before = sample_usage();
  const auto warm_up_streams = open_streams.size();
  while (open_streams.size() < streams)
    if (auto opened = open_stream(); !opened) return opened;
  std::this_thread::sleep_for(2s);
  const auto after = sample_usage();
  std::this_thread::sleep_for(5s);
  const auto after_idle = sample_usage();
  const auto print_row = [&](const char* label, const usage& initial, const usage& opened_usage,
                             const usage& idle_usage) {
    std::printf("%-8s %8.2f KiB per stream, %6.1f MiB in total; %.1f%% of a core while idle\n", label,
                (opened_usage.resident_kib - initial.resident_kib) /
                    static_cast<double>(open_streams.size() - warm_up_streams),
                opened_usage.resident_kib / 1024,
                (idle_usage.cpu_seconds - opened_usage.cpu_seconds) / 5 * 100);
  };
  print_row("replica", before.first, after.first, after_idle.first);
  print_row("reader", before.second, after.second, after_idle.second);
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  unsigned streams = 10'000;
  bool unread = false;
  bool sleeping = false;
  CLI::App app("Measure the memory and CPU cost of open streams that are idle or not being read.");
  app.add_option("--streams", streams, "number of streams")
      ->check(CLI::Range(100, 100'000))
      ->capture_default_str();
  app.add_flag("--unread", unread,
               "leave the streams unread, so that handlers send until backpressure stops them");
  app.add_flag("--sleeping", sleeping, "give each handler a pending timer");
  CLI11_PARSE(app, argc, argv);
  std::puts("Transport: Unix sockets");
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-streams-" + std::to_string(::getpid()));
  if (const auto outcome = measure(streams, unread, sleeping, directory); !outcome)
    return std::fprintf(stderr, "bench_open_streams: %s\n", outcome.error().message.c_str()), 1;
  return 0;
}
