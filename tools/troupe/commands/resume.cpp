// `troupe resume` sends SIGCONT to paused nodes of a local cluster.
#include <csignal>

#include "../local_clusters.hpp"

namespace troupe::command {

void add_resume_command(command_line& cli) {
  add_signal_command(cli, "resume", "Resume paused local nodes with SIGCONT", SIGCONT, "resumed");
}

}  // namespace troupe::command
