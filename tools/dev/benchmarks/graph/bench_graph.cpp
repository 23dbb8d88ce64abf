// Call graph benchmark for Troupe. It measures end-to-end goodput when one service in the graph is
// overloaded, using real processes and an open-loop load from several nodes. See graph_load.hpp for the
// graph.
#include <cstdio>
#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <vector>

#include <signal.h>
#include <unistd.h>

#include <troupe/node.hpp>

#include "graph.troupe.hpp"
#include "graph_load.hpp"

namespace {

using namespace troupe;

constexpr unsigned callers = 4;

local::node_group make_group(const bench::graph_settings& config, const std::string& name,
                             double work_fraction, std::vector<std::string> arguments) {
  const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_graph_server";
  arguments.insert(arguments.end(),
                   {"--service-time", std::to_string(to_micros(config.service_time(work_fraction))) + "us"});
  arguments.emplace_back("--connections.unix-sockets=false");  // Use TCP, as grpc_graph.cpp does.
  return {name, program, config.replicas, std::move(arguments)};
}

local::cluster_file make_cluster_file(const bench::graph_settings& config) {
  return {
      "graph",
      {make_group(config, "front", .125, {}),
       make_group(config, "search", .25, {"--service-name", "bench.Search", "--downstream", "bench.Stock"}),
       make_group(config, "cart", .25,
                  {"--service-name", "bench.Cart", "--downstream", "bench.Stock bench.Stock"}),
       make_group(config, "payment", .25, {"--service-name", "bench.Payment"}),
       make_group(config, "stock", 1, {"--service-name", "bench.Stock"})},
      {}};
}

result<void> run(const bench::graph_settings& config) {
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-graph-" + std::to_string(::getpid()));
  auto cluster = local::start_ready(make_cluster_file(config), directory);
  if (!cluster) return cluster.error();
  {
    std::vector<node> nodes;
    std::vector<client<bench::Front>> fronts;
    for (unsigned i = 0; i < callers; ++i) {
      auto caller = local::observe(*cluster);
      if (!caller) return caller.error();
      nodes.push_back(std::move(*caller));
      fronts.push_back(nodes.back().client<bench::Front>());
    }
    bench::measure(config,
                   {.browse = [&](auto number, auto done) { fronts[number % callers].browse().then(done); },
                    .buy = [&](auto number, auto done) { fronts[number % callers].buy().then(done); }});
  }
  if (const auto stopped = cluster->down(); !stopped) return stopped.error();
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  bench::graph_settings config;
  int status = 0;
  if (!bench::parse_arguments(argc, argv, config, status)) return status;
  signal(SIGPIPE, SIG_IGN);
  const auto outcome = run(config);
  if (!outcome) std::fprintf(stderr, "bench_graph: %s\n", outcome.error().message.c_str());
  return outcome ? 0 : 1;
}
