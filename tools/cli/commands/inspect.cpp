// inspect: the state of a virtual actor.
#include <cstdio>

#include "../actor_args.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

void show_state(const common_options& common, const actor_args& wanted) {
  const connection to(common);
  const auto any = to.serving(wanted.service).front().id.node;  // each reads it from the store
  const auto told = need(to.admin().inspect(wanted.service, wanted.key).to_node(any).wait());
  std::puts(printable_json(wire::view_of(told->getJson())).c_str());
}

}  // namespace

void add_inspect_command(command_line& to) {
  add_actor_command(to, "inspect", "Shows the saved state of a virtual actor as JSON, to operators.",
                    show_state);
}

}  // namespace troupe::command
