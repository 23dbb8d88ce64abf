// `troupe pause` sends SIGSTOP to nodes of a local cluster to simulate a stalled machine.
#include <csignal>

#include "../local_clusters.hpp"

namespace troupe::command {

void add_pause_command(command_line& cli) {
  add_signal_command(cli, "pause", "Pause local nodes with SIGSTOP to simulate a stalled machine", SIGSTOP,
                     "paused");
}

}  // namespace troupe::command
