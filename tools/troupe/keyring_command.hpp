// Key rotation: the `troupe keyring install`, `use` and `retire` commands.
//
// The CLI encrypts the command with a key from the keyring and sends it to one node, from which gossip
// spreads the change. The CLI then polls the nodes until all of them have applied it.
#pragma once

#include <string>

#include "command.hpp"

namespace troupe::command {

struct keyring_options {
  std::string action;  // "new", "install", "use" or "retire"; empty to list the keys
  std::string argument;
  std::string node;
  bool compromised = false;
  bool force = false;
};

/// Installs, uses or retires a key on all nodes and prints the outcome. Throws `command_error` on failure.
void run_keyring_command(const common_options& common, keyring_options options);

}  // namespace troupe::command
