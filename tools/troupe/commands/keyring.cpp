// `troupe keyring` shows the cluster keys that each node uses to encrypt gossip, and rotates them without
// downtime.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../keyring_command.hpp"
#include "../node_keys.hpp"
#include "../output.hpp"
#include "net/security/keyring_file.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

void show_keyrings(const common_options& common) {
  const connection cluster(common);
  const auto keyrings = fetch_node_keys(cluster);
  json nodes = json::array();
  table output({{"NODE"}, {"PRIMARY KEY"}, {"SECONDARY KEYS"}, {"RETIRED KEYS"}, {"FILE"}});
  for (const auto& node_state : keyrings) {
    std::vector<std::string> secondary, retired;
    std::string primary;
    json keys = json::array();
    for (const auto& key : node_state.keys) {
      keys.push_back(json::object({{"id", key.id}, {"state", key.state}, {"primary", key.primary}}));
      if (key.primary)
        primary = key.id;
      else if (key.state == "held")
        secondary.push_back(key.id);
      else if (key.state == "retired")
        retired.push_back(key.id);
    }
    nodes.push_back(json::object({{"node", node_state.node},
                                  {"reachable", node_state.reachable},
                                  {"encrypted", node_state.encrypted},
                                  {"keys", std::move(keys)},
                                  {"file", node_state.file},
                                  {"error", node_state.file_error}}));
    const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : text; };
    if (!node_state.reachable)
      output.add_row({node_state.node, {"no response", color::yellow}, "", "", ""});
    else if (!node_state.encrypted)
      output.add_row({node_state.node, {"none (gossip is not encrypted)", color::red}, "-", "-", "-"});
    else
      output.add_row({node_state.node,
                      {primary, color::green},
                      or_dash(join_strings(secondary)),
                      or_dash(join_strings(retired)),
                      node_state.file_error.empty()
                          ? cell(node_state.file.empty() ? "memory only" : node_state.file)
                          : cell(node_state.file_error, color::red)});
  }
  if (common.format == format::json)
    print_json(json::object({{"cluster", cluster.cluster_name()}, {"nodes", std::move(nodes)}}));
  else
    output.print();
}

void generate_cluster_key(const common_options& common, const std::string& file) {
  const auto new_key = security::key::generate();
  if (file.empty()) {
    if (common.format == format::json)
      return print_json(json::object({{"id", to_string(new_key.id())}, {"key", new_key.to_text()}}));
    return void(std::puts(new_key.to_text().c_str()));
  }
  if (const auto existing = security::read_keyring_file(file);
      existing || existing.error().code != code::not_found)
    throw command_error(exit_failed, file + " already exists; choose another file name");
  security::keyring keys;
  (void)value_or_throw(keys.install(new_key));
  (void)value_or_throw(security::write_keyring_file(file, keys));
  print_outcome(common, "wrote key " + to_string(new_key.id()) + " to " + file,
                json::object({{"id", to_string(new_key.id())}, {"file", file}}));
}

void run_keyring(const common_options& common, const keyring_options& options) {
  if (options.compromised && options.action != "retire")
    throw command_error(exit_usage, "--compromised can only be used with troupe keyring retire ID");
  if (options.action.empty()) return show_keyrings(common);
  if (options.action == "new") return generate_cluster_key(common, options.argument);
  run_keyring_command(common, options);
}

}  // namespace

void add_keyring_command(command_line& cli) {
  const auto options = std::make_shared<keyring_options>();
  auto* command = cli.add_command(
      "keyring", "List, create and rotate the cluster's encryption keys",
      "  # List the keys of every node\n"
      "  troupe keyring\n\n"
      "  # Create a keyring file; give each node a copy and start it with --keyring FILE\n"
      "  troupe keyring new FILE\n\n"
      "  # Rotate keys: distribute a new key, make it the primary key, and retire the old one\n"
      "  troupe keyring install\n"
      "  troupe keyring use 3f9a01bc\n"
      "  troupe keyring retire 51c2e07d\n\n"
      "With certificates, only this command changes a node's keys, and retiring a key revokes\n"
      "it at once. A node that missed the rotation needs a copy of the new keyring file.\n\n"
      "Without certificates, any holder of a retired key can fetch the new one for three days,\n"
      "unless you retire it with --compromised. After a theft, stop all nodes, replace their\n"
      "keyring files manually, and restart them.\n",
      [&common = cli.common, options] { run_keyring(common, *options); });
  command
      ->add_option("ACTION", options->action,
                   "'new', 'install', 'use' or 'retire'; if omitted, the keys are listed")
      ->check(CLI::IsMember({"new", "install", "use", "retire"}));
  command->add_option("ARG", options->argument,
                      "for 'new', the output file (default: print the key); for 'install', a key, a keyring "
                      "file, or - for stdin (default: generate a key); for 'use' and 'retire', the key id");
  command->add_option("--node", options->node, "node that receives the change first")->type_name("NODE");
  command->add_flag("--compromised", options->compromised,
                    "with 'retire', delete the key on all nodes without a grace period");
  command->add_flag(
      "--force", options->force,
      "with 'use' or 'retire', proceed even if a node is unreachable or not ready for the change");
}

}  // namespace troupe::command
