// The verbs that are about one virtual actor: troupe VERB SERVICE KEY.
#pragma once

#include <memory>
#include <string>

#include "command.hpp"

namespace troupe::command {

struct one_actor {
  std::string service, key;
};

inline void add_verb_of_actor(command_line& to, const std::string& name, const std::string& what,
                              void (*run)(const common_options&, const one_actor&)) {
  const auto wanted = std::make_shared<one_actor>();
  auto* verb = to.verb(name, what, "  troupe " + name + " bank.Account ann\n",
                       [&common = to.common, wanted, run] { run(common, *wanted); });
  verb->add_option("SERVICE", wanted->service, "one of virtual actors")->required();
  verb->add_option("KEY", wanted->key, "a text, a number, an enumerant, or Data in base64")->required();
}

}  // namespace troupe::command
