// What the commands that run a node have in common: `troupe gateway` and `troupe attach`.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <troupe/options/node_options.hpp>

#include "command.hpp"
#include "local_clusters.hpp"

namespace troupe::command {

/// Adds a command that passes all of its arguments, including --help, to `run`.
void add_node_command(command_line& cli, const std::string& name, const std::string& description,
                      const std::function<void(const common_options&, std::vector<std::string> args)>& run);

bool has_option(const std::vector<std::string>& args, const std::string& option);
/// Returns true unless `args` name a cluster to join, or ask for help.
bool uses_local_cluster(const std::vector<std::string>& args);

/// Returns the value of --address, which may precede or follow the command's name, or an empty string. Leaves
/// it in `args` under the node's name for that option, --join.
std::string translate_address(const common_options& common, std::vector<std::string>& args);

/// Returns the node's default options: the global flags, and otherwise the settings of `cluster`, if any.
node_options node_defaults(const common_options& common, const std::optional<local::local_cluster>& cluster);

}  // namespace troupe::command
