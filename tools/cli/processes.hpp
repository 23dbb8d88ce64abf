// The command's view of the clusters on this machine: their processes, whether or not they answer.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "command.hpp"
#include "local_cluster/local_cluster.hpp"

namespace troupe::command {

/// Where a gateway answers unless it is told otherwise.
inline constexpr const char* usual_gateway_address = "127.0.0.1:8080";

/// The cluster of this machine that is meant: --cluster, or the only one under the nearest .troupe. Throws
/// stopped.
local::local_cluster local_cluster_of(const common_options& common);
/// The cluster of this folder that has a node at the address.
std::optional<local::local_cluster> local_cluster_at(const std::string& address);

/// Waits until these nodes are ready. Throws stopped where they are not after 30 s.
void await_ready(const local::local_cluster& here, std::vector<std::string> names);

struct start_options {
  std::string log_level = "info";
  duration limit = std::chrono::seconds(30);
  bool no_gateway = false;
};
void add_start_options(CLI::App* command, start_options& into);
/// Starts it, with its state in the current folder, and waits until every node is ready. Throws stopped, and
/// then nothing of it runs.
local::local_cluster start_cluster(const common_options& common, local::cluster_file file,
                                   const start_options& options);

/// Every node, with its state, and where HTTP is answered.
void print_nodes(const common_options& common, const local::local_cluster& of);

/// A subcommand that sends `signal` to each node named. `past` says it afterwards: "paused".
void add_signal_command(command_line& to, const std::string& name, const std::string& what, int signal,
                        const std::string& past);

}  // namespace troupe::command
