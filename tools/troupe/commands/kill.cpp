// `troupe kill` sends SIGKILL to nodes of a local cluster to simulate a crash.
#include <csignal>

#include "../local_clusters.hpp"

namespace troupe::command {

void add_kill_command(command_line& cli) {
  add_signal_command(cli, "kill", "Kill local nodes with SIGKILL to simulate a crash", SIGKILL, "killed");
}

}  // namespace troupe::command
