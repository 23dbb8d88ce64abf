// The subcommands that are about one virtual actor: troupe COMMAND SERVICE KEY.
#pragma once

#include <memory>
#include <string>

#include "command.hpp"

namespace troupe::command {

struct actor_args {
  std::string service, key;
};

inline void add_actor_command(command_line& to, const std::string& name, const std::string& what,
                              void (*run)(const common_options&, const actor_args&)) {
  const auto wanted = std::make_shared<actor_args>();
  auto* command = to.add_command(name, what, "  troupe " + name + " bank.Account ann\n",
                                 [&common = to.common, wanted, run] { run(common, *wanted); });
  command->add_option("SERVICE", wanted->service, "one of virtual actors")->required();
  command->add_option("KEY", wanted->key, "a text, a number, an enumerant, or Data in base64")->required();
}

}  // namespace troupe::command
