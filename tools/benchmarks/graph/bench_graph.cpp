// What users of a graph of services get in time when they ask for more than one of these can do: real
// processes, called open loop by several nodes. graph_load.hpp has the graph.
#include <cstdio>
#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <vector>

#include <signal.h>
#include <unistd.h>

#include <troupe/node/node.hpp>

#include "graph.troupe.hpp"
#include "graph_load.hpp"

namespace {

using namespace troupe;

constexpr unsigned callers = 4;

local::node_group group(const bench::graph_settings& how, const std::string& name, double part,
                        std::vector<std::string> more) {
  const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_graph_server";
  more.insert(more.end(), {"--service-time", std::to_string(to_micros(how.takes(part))) + "us"});
  more.emplace_back("--connections.unix-sockets=false");  // TCP, as gRPC uses in grpc_graph.cpp
  return {name, program, how.replicas, std::move(more)};
}

local::cluster_file plan_of(const bench::graph_settings& how) {
  return {
      "graph",
      {group(how, "front", .125, {}),
       group(how, "search", .25, {"--service-name", "bench.Search", "--downstream", "bench.Stock"}),
       group(how, "cart", .25, {"--service-name", "bench.Cart", "--downstream", "bench.Stock bench.Stock"}),
       group(how, "payment", .25, {"--service-name", "bench.Payment"}),
       group(how, "stock", 1, {"--service-name", "bench.Stock"})},
      {}};
}

result<void> run(const bench::graph_settings& how) {
  const auto folder =
      std::filesystem::temp_directory_path() / ("troupe-bench-graph-" + std::to_string(::getpid()));
  auto cluster = local::start_ready(plan_of(how), folder);
  if (!cluster) return cluster.error();
  {
    std::vector<node> nodes;
    std::vector<client<bench::Front>> fronts;
    for (unsigned i = 0; i < callers; ++i) {
      auto made = local::observe(*cluster);
      if (!made) return made.error();
      nodes.push_back(std::move(*made));
      fronts.push_back(nodes.back().client<bench::Front>());
    }
    bench::measure(how, {.browse =
                             [&](std::uint64_t nth, load::steady_load::done done) {
                               fronts[nth % callers].browse().then(load::tell(std::move(done)));
                             },
                         .buy =
                             [&](std::uint64_t nth, load::steady_load::done done) {
                               fronts[nth % callers].buy().then(load::tell(std::move(done)));
                             }});
  }
  if (const auto ended = cluster->down(); !ended) return ended.error();
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  bench::graph_settings how;
  int status = 0;
  if (!bench::read(argc, argv, how, status)) return status;
  signal(SIGPIPE, SIG_IGN);
  const auto done = run(how);
  if (!done) std::fprintf(stderr, "bench_graph: %s\n", done.error().message.c_str());
  return done ? 0 : 1;
}
