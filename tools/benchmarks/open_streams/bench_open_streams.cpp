// What open streams cost: memory at the replica that has them and at their reader, and time while nothing
// happens.
//
//   tools/bench open_streams --streams 10000             nothing comes by them
//   tools/bench open_streams --streams 10000 --sleeping  and each handler has a timer of its own
//   tools/bench open_streams --streams 10000 --unread    each has as much to say as it may, and nobody reads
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

#include "../cpu_of.hpp"
#include "../memory_of.hpp"
#include "open_streams.troupe.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;

struct usage {
  double memory = 0;   // resident, KiB
  double seconds = 0;  // of processor time
};

usage usage_of(pid_t process) { return {bench::memory_of(process).resident / 1024, bench::cpu_of(process)}; }

result<void> measure(unsigned streams, bool unread, bool sleeping, const std::filesystem::path& folder) {
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_open_streams_server";
  const local::cluster_file plan{
      "streams", {{"source", program, 1, {"--server.max-streams", std::to_string(streams + 10)}}}, {}};
  auto cluster = local::start_ready(plan, folder);
  if (!cluster) return cluster.error();
  auto caller = local::observe(*cluster);
  if (!caller) return caller.error();
  const auto source = caller->client<bench::Source>();
  const auto replica = cluster->nodes().front().process.pid;
  const auto both = [&] { return std::pair(usage_of(replica), usage_of(::getpid())); };

  std::vector<decltype(source.watch(unread, sleeping).wait())> open;
  open.reserve(streams);
  const auto open_one = [&]() -> result<void> {
    auto one = source.watch(unread, sleeping).wait();
    if (!one) return error{one.error().code, one.error().message};
    if (!unread && !one.next().wait()) return {code::unavailable, "a stream ended at once"};
    open.push_back(std::move(one));
    return {};
  };
  for (unsigned i = 0; i < streams / 50; ++i)  // what the first ones take is not theirs alone
    if (auto opened = open_one(); !opened) return opened;
  std::this_thread::sleep_for(1s);
  const auto before = both();
  const auto first = open.size();
  while (open.size() < streams)
    if (auto opened = open_one(); !opened) return opened;
  std::this_thread::sleep_for(2s);
  const auto after = both();
  std::this_thread::sleep_for(5s);
  const auto later = both();
  const auto tell = [&](const char* who, const usage& a, const usage& b, const usage& c) {
    std::printf("%-8s %8.2f KiB a stream, %6.1f MiB in all; %.1f%% of a core while nothing happens\n", who,
                (b.memory - a.memory) / static_cast<double>(open.size() - first), b.memory / 1024,
                (c.seconds - b.seconds) / 5 * 100);
  };
  tell("replica", before.first, after.first, later.first);
  tell("reader", before.second, after.second, later.second);
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  unsigned streams = 10'000;
  bool unread = false;
  bool sleeping = false;
  CLI::App app("What streams cost that are open while nothing comes by them, or nobody reads them.");
  app.add_option("--streams", streams, "how many")->check(CLI::Range(100, 100'000))->capture_default_str();
  app.add_flag("--unread", unread, "each has as much to say as it may, and nobody reads");
  app.add_flag("--sleeping", sleeping, "each handler waits by a timer of its own");
  CLI11_PARSE(app, argc, argv);
  std::puts("Transport: Unix sockets");
  const auto folder =
      std::filesystem::temp_directory_path() / ("troupe-bench-streams-" + std::to_string(::getpid()));
  if (const auto done = measure(streams, unread, sleeping, folder); !done)
    return std::fprintf(stderr, "bench_open_streams: %s\n", done.error().message.c_str()), 1;
  return 0;
}
