// `troupe sim` runs simulated clusters. The simulator library defines its subcommands.
#include "../command.hpp"
#include "simulator/command.hpp"

namespace troupe::command {

void add_sim_command(command_line& cli) { simulator::add_sim_command(cli.app, cli.action); }

}  // namespace troupe::command
