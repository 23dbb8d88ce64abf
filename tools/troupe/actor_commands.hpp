// The subcommands of `troupe actor` that have a source file of their own.
#pragma once

#include <memory>
#include <string>

#include "command_line.hpp"

namespace troupe::command {

// In these functions, `cli` is the command `troupe actor`.
void add_actor_stats_command(command_line& cli);
void add_actor_locate_command(command_line& cli);
void add_actor_inspect_command(command_line& cli);

struct actor_args {
  std::string service, key;
};

/// Registers a command that takes SERVICE and KEY and passes them to `run`.
inline auto* add_single_actor_command(
    command_line& cli, const std::string& name, const std::string& description,
    const std::function<void(const common_options&, const actor_args&)>& run) {
  const auto args = std::make_shared<actor_args>();
  auto* command = cli.add_command(name, description, "  troupe actor " + name + " bank.Account ann\n",
                                  [&common = cli.common, args, run] { run(common, *args); });
  command->add_option("SERVICE", args->service, "name of a virtual actor service")->required();
  command->add_option("KEY", args->key, "actor key: a string, a number, an enumerant, or base64-encoded Data")
      ->required();
  return command;
}

}  // namespace troupe::command
