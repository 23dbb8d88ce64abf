// sim: virtual clusters.
#include "../command.hpp"
#include "../recorded_traffic.hpp"
#include "simulator/command.hpp"

namespace troupe::command {

void add_sim_command(command_line& to) { simulator::add_sim_command(to.app, to.chosen, read_traffic); }

}  // namespace troupe::command
