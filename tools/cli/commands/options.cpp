// options: what can be tuned in a node, as the page framework/docs/options.md.
#include <cstdio>

#include "../command.hpp"
#include "config/help.hpp"

namespace troupe::command {

void add_options_command(command_line& to) {
  to.add_command("options", "Lists every option of a node, section by section, in Markdown.",
                 "  troupe options | less\n"
                 "  troupe options >framework/docs/options.md     after a list of options has changed\n",
                 [] { std::fputs(options_page().c_str(), stdout); });
}

}  // namespace troupe::command
