#include "keyring_command.hpp"

#include <chrono>
#include <cstdio>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

#include "connection.hpp"
#include "membership/encryption/packet_aead.hpp"
#include "net/security/keyring_file.hpp"
#include "node_keys.hpp"
#include "output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

constexpr duration key_propagation_timeout = std::chrono::seconds(20);
constexpr auto key_poll_interval = std::chrono::milliseconds(100);

/// Returns the names of the nodes for which `predicate` is true.
template <class Predicate>
std::vector<std::string> filter_node_names(const std::vector<node_keys>& keyrings, Predicate&& predicate) {
  std::vector<std::string> names;
  for (const auto& node : keyrings)
    if (predicate(node)) names.push_back(node.node);
  return names;
}

/// Encrypts `command` with a key from `keys` and sends it to `receiver`. If the node cannot decrypt it,
/// retries with the next key. Fails if no key works or the call fails for another reason.
result<void> send_keyring_command(const connection& cluster, const identity& receiver,
                                  const security::keyring& keys, const std::string& command) {
  security::packet_aead aead(cluster.cluster_name(), security::generate_salt(), 1);
  const auto* const command_bytes = reinterpret_cast<const std::byte*>(command.data());
  std::string last_error = "keyring " + cluster.keyring() + " contains no usable key";
  for (const auto& entry : keys.entries()) {
    if (!entry.secret) continue;
    const auto ciphertext =
        aead.seal(entry, security::content_type::command, security::recipient::for_node(receiver),
                  keys.digest(), {command_bytes, command.size()});
    const auto reply =
        cluster.admin()
            .updateKeyring([&](auto params) {
              params.setCommand({reinterpret_cast<const kj::byte*>(ciphertext.data()), ciphertext.size()});
            })
            .to_node(receiver.node)
            .result()
            .wait();
    if (reply) return {};
    last_error = reply.error().explain();
    if (reply.error().code != code::unauthenticated) break;
  }
  return {code::aborted, last_error};
}

/// Sends `command` to each reachable node until `has_applied` is true for it. Nodes with certificates take
/// keys only from an operator, so gossip is not enough. Returns the names of the nodes that are still pending
/// after `key_propagation_timeout`.
template <class HasApplied>
std::vector<std::string> apply_to_all_nodes(const connection& cluster, const security::keyring& keys,
                                            const std::string& command, HasApplied&& has_applied) {
  const auto deadline = std::chrono::steady_clock::now() + key_propagation_timeout;
  progress_line progress;
  for (;;) {
    const auto keyrings = fetch_node_keys(cluster);
    auto pending =
        filter_node_names(keyrings, [&](const auto& node) { return node.reachable && !has_applied(node); });
    const auto updated =
        filter_node_names(keyrings, [&](const auto& node) { return node.reachable && has_applied(node); });
    progress.show(std::to_string(updated.size()) + " of " + std::to_string(keyrings.size()) +
                  " nodes updated");
    if (pending.empty() || std::chrono::steady_clock::now() >= deadline) return pending;
    // A command may fail because gossip was faster, so only the node's keys show whether it has been applied.
    for (const auto& node : keyrings)
      if (node.reachable && !has_applied(node))
        (void)send_keyring_command(cluster, node.process, keys, command);
    std::this_thread::sleep_for(key_poll_interval);
  }
}

/// Throws `command_error` if the key change could leave a live node unable to communicate. That is the case
/// if `use` selects a key that the node does not have, or if `retire` removes the key that the node still
/// encrypts with. A node that does not respond also fails the check.
void check_safe_to_apply(const connection& cluster, const keyring_options& options) {
  if (options.force || options.action == "install") return;
  const auto keyrings = fetch_node_keys(cluster);
  const bool is_use = options.action == "use";
  const auto at_risk = filter_node_names(keyrings, [&](const node_keys& node) {
    if (!node.reachable) return true;
    const auto* const key = node.find(options.argument);
    return is_use ? key == nullptr || key->state != "held" : key != nullptr && key->primary;
  });
  if (at_risk.empty()) return;
  throw command_error(
      exit_failed,
      (is_use ? "cannot confirm that key " + options.argument + " is installed on " + join_strings(at_risk) +
                    "; wait, or install it there"
              : "cannot confirm that " + join_strings(at_risk) + " stopped encrypting with key " +
                    options.argument + "; wait, or switch to another key first") +
          " (--force skips this check)");
}

/// Applies the `install`, `use` or `retire` action to the CLI's own keyring file (--keyring), so that the CLI
/// can still connect after the cluster's keys have changed.
void update_keyring_file(const std::string& file, security::keyring keys, const keyring_options& options,
                         const std::optional<security::key>& new_key) {
  const auto id = security::parse_key_id(options.argument);
  const auto now = static_cast<security::wall_seconds>(
      std::chrono::duration_cast<std::chrono::seconds>(std::chrono::system_clock::now().time_since_epoch())
          .count());
  if (new_key)
    (void)keys.install(*new_key);
  else if (options.action == "use")
    (void)keys.use(*id);
  else
    (void)keys.retire(
        *id, options.compromised ? security::retirement::compromised : security::retirement::routine, now);
  (void)value_or_throw(security::write_keyring_file(file, keys));
}

security::key key_to_install(const std::string& argument) {
  if (argument.empty()) return security::key::generate();
  if (const auto file = security::read_keyring_file(argument)) {
    if (const auto* primary = file->primary(); primary != nullptr && primary->secret) return *primary->secret;
    throw command_error(exit_usage, argument + " has no primary key to install");
  }
  std::string text = argument;
  if (argument == "-" && !std::getline(std::cin, text))
    throw command_error(exit_usage, "expected a key on stdin");
  return value_or_throw(security::key::parse(text), exit_usage);
}

}  // namespace

void run_keyring_command(const common_options& common, keyring_options options) {
  std::optional<security::key> new_key;
  std::string command = options.action + " " + options.argument;
  if (options.action == "install") {
    new_key = key_to_install(options.argument);
    command = "install " + new_key->to_text();
    options.argument = to_string(new_key->id());
  } else if (!security::parse_key_id(options.argument)) {
    throw command_error(
        exit_usage, "keyring " + options.action + " requires a key ID; run 'troupe keyring' to list them");
  }
  if (options.compromised) command += " compromised";
  const connection cluster(common);
  if (cluster.keyring().empty())
    throw command_error(exit_not_found,
                        "no keyring was found, but keyring commands are encrypted with a current key; pass "
                        "--keyring FILE (if the "
                        "cluster is unencrypted, restart its nodes with a keyring instead)");
  const auto keys = value_or_throw(security::read_keyring_file(cluster.keyring()), exit_usage);
  check_safe_to_apply(cluster, options);
  value_or_throw(send_keyring_command(cluster, cluster.select_member(options.node).id, keys, command),
                 exit_failed);
  const auto pending = apply_to_all_nodes(cluster, keys, command, [&](const node_keys& node) {
    const auto* const key = node.find(options.argument);
    if (options.action == "install") return key != nullptr;
    if (options.action == "use") return key != nullptr && key->primary;
    return key == nullptr || key->state == (options.compromised ? "forgotten" : "retired") ||
           key->state == "forgotten";
  });
  if (!common.keyring.empty()) update_keyring_file(common.keyring, keys, options, new_key);
  const auto message =
      options.action == "install" ? "key " + options.argument + " is installed; run 'troupe keyring use " +
                                        options.argument + "' to encrypt with it"
      : options.action == "use" ? "key " + options.argument + " is now the primary key"
      : options.compromised     ? "key " + options.argument + " is retired and erased"
                                : "key " + options.argument +
                                  " is retired; nodes that were offline need the new keyring file if they "
                                  "have certificates, and otherwise can fetch it for three days";
  if (!pending.empty())
    std::fprintf(stderr,
                 "troupe: %s did not apply the change within %s; check with 'troupe keyring', and repeat the "
                 "command with --node\n",
                 join_strings(pending).c_str(), format_duration(key_propagation_timeout).c_str());
  print_outcome(common, message,
                json::object({{"action", options.action}, {"key", options.argument}, {"pending", pending}}));
}

}  // namespace troupe::command
