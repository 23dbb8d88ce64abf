// pause: freezes nodes (SIGSTOP), as an overloaded machine would.
#include <csignal>

#include "../processes.hpp"

namespace troupe::command {

void add_pause_command(command_line& to) {
  add_signal_command(to, "pause", "Freezes nodes (SIGSTOP), as an overloaded machine would.", SIGSTOP,
                     "paused");
}

}  // namespace troupe::command
