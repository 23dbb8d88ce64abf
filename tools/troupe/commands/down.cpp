// `troupe down` stops a local cluster and removes its state.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../local_clusters.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

void run_down(const common_options& common, duration timeout) {
  auto cluster = open_local_cluster(common);
  const auto count = cluster.nodes().size();
  const auto killed = value_or_throw(cluster.down(timeout));
  if (!killed.empty())
    std::fprintf(stderr, "troupe: killed the nodes that did not exit within %s: %s\n",
                 format_duration(timeout).c_str(), join_strings(killed).c_str());
  print_outcome(common, cluster.name() + ": stopped " + std::to_string(count) + " nodes",
                json::object({{"cluster", cluster.name()}, {"stopped", count}, {"killed", killed}}));
}

}  // namespace

void add_down_command(command_line& cli) {
  const auto timeout = std::make_shared<duration>(local::stop_timeout);
  auto* command = cli.add_command("down", "Stop the local cluster gracefully and delete its state and logs",
                                  "  troupe down\n\n"
                                  "  # Kill nodes that have not exited after one second\n"
                                  "  troupe down --timeout 1s\n",
                                  [&common = cli.common, timeout] { run_down(common, *timeout); });
  add_duration_option(command, "--timeout", *timeout,
                      "time to wait for nodes to exit before killing them (default: 15s)");
}

}  // namespace troupe::command
