// Process management for local clusters, which `troupe up` starts on this machine. These functions find, list
// and signal nodes through the state files in the .troupe directory instead of RPCs, so they work even if the
// nodes are unresponsive.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "command.hpp"
#include "local_cluster/local_cluster.hpp"

namespace troupe::command {

/// Opens the local cluster named by --cluster, or otherwise the only one in the nearest .troupe directory.
/// Throws `command_error` if there is no such cluster, the choice is ambiguous, or --address is set.
local::local_cluster open_local_cluster(const common_options& common);
/// Returns the local cluster that has a node at `address`, if any.
std::optional<local::local_cluster> find_local_cluster_at(const std::string& address);

/// Waits until the named nodes are ready. Throws `command_error` with their reasons if they are not ready
/// within 30 s, or at once if one is refused. In that case, the message ends with `advice_if_refused`.
void await_ready(const local::local_cluster& cluster, std::vector<std::string> names,
                 const std::string& advice_if_refused = "");

struct start_options {
  std::string log_level = "info";
  duration timeout = std::chrono::seconds(30);
  bool no_gateway = false;
};
void add_start_options(CLI::App* command, start_options& options);
/// Starts a local cluster, keeping its state files under ./.troupe, and waits until every node is ready. On
/// failure, stops all of its nodes and throws `command_error`.
local::local_cluster start_cluster(const common_options& common, local::cluster_file file,
                                   const start_options& options);

/// Prints the state of each node and the address of the HTTP gateway.
void print_nodes(const common_options& common, const local::local_cluster& cluster);

/// Registers a command that sends `signal` to the named nodes. `past_tense`, such as "paused", is used in the
/// output and as the JSON key.
void add_signal_command(command_line& cli, const std::string& name, const std::string& description,
                        int signal, const std::string& past_tense);

}  // namespace troupe::command
