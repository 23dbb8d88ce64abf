// `troupe options` prints the reference of all node options. Its output is checked in as
// framework/docs/reference/options.md.
#include <cstdio>

#include "../command_line.hpp"
#include "node/config/help.hpp"

namespace troupe::command {

void add_options_command(command_line& cli) {
  cli.add_command("options", "Print the reference of all node options in Markdown",
                  "  troupe options | less\n\n"
                  "  # Regenerate the reference page after changing an option\n"
                  "  troupe options >framework/docs/reference/options.md\n",
                  [] { std::fputs(options_page().c_str(), stdout); });
}

}  // namespace troupe::command
