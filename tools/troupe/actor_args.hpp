// Argument parsing for the commands that address one virtual actor: `troupe COMMAND SERVICE KEY`.
#pragma once

#include <memory>
#include <string>

#include "command.hpp"

namespace troupe::command {

struct actor_args {
  std::string service, key;
};

/// Registers a command that takes SERVICE and KEY and passes them to `run`.
inline void add_actor_command(command_line& cli, const std::string& name, const std::string& description,
                              void (*run)(const common_options&, const actor_args&)) {
  const auto args = std::make_shared<actor_args>();
  auto* command = cli.add_command(name, description, "  troupe " + name + " bank.Account ann\n",
                                  [&common = cli.common, args, run] { run(common, *args); });
  command->add_option("SERVICE", args->service, "name of a virtual actor service")->required();
  command->add_option("KEY", args->key, "actor key: a string, a number, an enumerant, or base64-encoded Data")
      ->required();
}

}  // namespace troupe::command
